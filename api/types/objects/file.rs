use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use rscaler_model::{Kind, Spec};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{Document, FieldError, Fields, Time};

/// A file that is stored in the control plane, such as a script: at most 8 MiB. Lists do not include the content.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct File {
    /// The content as text. For binary content use `content_base64`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub content: Option<String>,
    /// The content in base64, if it is not text.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub content_base64: Option<String>,
    /// Its length in bytes.
    #[serde(default)]
    #[schema(read_only)]
    pub bytes: Option<u64>,
    /// SHA-256 of the content, in hex.
    #[serde(default)]
    #[schema(read_only)]
    pub sha256: Option<String>,
}

impl Document for File {
    const KIND: Kind = Kind::File;
    type Content = rscaler_model::File;

    fn convert(self) -> Result<Fields, Vec<FieldError>> {
        let content = match (self.content, self.content_base64) {
            (Some(text), None) => text.into_bytes(),
            (None, Some(base64)) => {
                let compact: String = base64.split_ascii_whitespace().collect();
                STANDARD.decode(compact).map_err(|error| {
                    vec![FieldError::new("/content_base64", format!("not base64: {error}"))]
                })?
            }
            (None, None) => {
                return Err(vec![FieldError::new(
                    "/content",
                    "give `content`, or `content_base64` for what is not text",
                )]);
            }
            (Some(_), Some(_)) => {
                return Err(vec![FieldError::new(
                    "/content_base64",
                    "give `content` or `content_base64`, not both",
                )]);
            }
        };
        Ok(Fields::Ready(Spec::File(rscaler_model::File { content: Arc::from(content) })))
    }

    fn show(file: &rscaler_model::File) -> Self {
        let mut whole = File::summarize(file);
        match std::str::from_utf8(&file.content) {
            Ok(text) => whole.content = Some(text.to_string()),
            Err(_) => whole.content_base64 = Some(STANDARD.encode(&file.content)),
        }
        whole
    }

    fn summarize(file: &rscaler_model::File) -> Self {
        File {
            content: None,
            content_base64: None,
            bytes: Some(file.content.len() as u64),
            sha256: Some(sha256_hex(&file.content)),
        }
    }
}

/// A stored version of a file: the present one or an older one.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct FileVersion {
    /// The version that the file had with this content. A newer version has a greater number.
    pub version: u64,
    /// When this version was written.
    pub at: Time,
    /// Its length in bytes.
    pub bytes: u64,
    /// SHA-256 of the content, in hex.
    pub sha256: String,
}

/// The SHA-256 of `bytes`, in hexadecimal.
pub fn sha256_hex(bytes: &[u8]) -> String {
    let digest = ring::digest::digest(&ring::digest::SHA256, bytes);
    hex::encode(digest)
}
