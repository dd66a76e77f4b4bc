//! A bucket of S3 as a destination. A backup is uploaded in parts, so it needs no room on the peer's disk.

use std::io;
use std::time::{Duration, SystemTime};

use anyhow::{Context as _, anyhow, bail, ensure};
use async_trait::async_trait;
use base64::Engine as _;
use bytes::{Bytes, BytesMut};
use futures::stream::BoxStream;
use futures::{StreamExt, TryStreamExt};
use reqwest::{Client, RequestBuilder, Response, StatusCode, Url, redirect};
use rscaler_handle::Handle;
use rscaler_model::{BackupBucket, Kind, Name};
use rusty_s3::{Credentials, S3Action, UrlStyle};
use tokio::sync::Mutex;
use tokio::time::{Instant, sleep};

use crate::Pieces;
use crate::store::Destination;

/// The size of the first parts of an upload. It doubles after every [`PARTS_OF_A_SIZE`] parts, because S3 accepts at most 10,000 parts.
const PART_BYTES: usize = 8 << 20;
const PARTS_OF_A_SIZE: usize = 2_000;
const PARTS_MAX: usize = 10_000;
/// How long a signed request is valid.
const SIGNED_FOR: Duration = Duration::from_secs(900);
/// For how long keys are cached. This is safe, because the keys of an instance's role are valid for at least five minutes.
const KEYS_KEPT_FOR: Duration = Duration::from_secs(120);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// Limit (Backup plans): The time that a bucket may take to answer, or to receive one part of a backup.
const READ_TIMEOUT: Duration = Duration::from_secs(300);
const TRIES: u32 = 4;
const HEADERS_MAX: usize = 1_000;
/// An answer of the service may have at most this many bytes, unless it is a backup.
const ANSWER_BYTES_MAX: usize = 4 << 20;
/// Limit (Backup plans): The number of pages that are read when a bucket's backups are listed. A page has up to 1,000 objects. A longer
/// listing fails.
const PAGES_MAX: usize = 100;

const NOT_S3: &str = "the answer does not come from S3: check `endpoint_url`, which must not name the bucket";

pub(crate) struct Bucket {
    http: Client,
    bucket: rusty_s3::Bucket,
    prefix: String,
    /// The text of the plan's `credentials`.
    credentials: Option<String>,
    /// The keys, and when they were found.
    keys: Mutex<Option<(Credentials, Instant)>>,
}

impl Bucket {
    pub(crate) fn new(handle: &Handle, plan: &Name, bucket: &BackupBucket) -> anyhow::Result<Bucket> {
        let credentials = match &bucket.credentials {
            Some(secret) => {
                Some(rscaler_inventory::credential(handle, Kind::BackupPlan, plan, "credentials", secret)?)
            }
            None => None,
        };
        let ca = bucket
            .ca
            .as_ref()
            .map(|ca| rscaler_inventory::text(handle, ca, |_| ()))
            .transpose()?
            .map(String::into_bytes);
        Bucket::with_credentials(bucket, credentials, ca.as_deref())
    }

    /// Opens the bucket `name` with the region, the endpoint and the certificates from AWS's environment variables.
    pub(crate) fn of_environment(name: &str) -> anyhow::Result<Bucket> {
        let bucket = BackupBucket {
            name: name.to_string(),
            prefix: String::new(),
            region: first_variable(&["AWS_REGION", "AWS_DEFAULT_REGION"])
                .unwrap_or_else(|| "us-east-1".to_string()),
            endpoint_url: first_variable(&["AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"]),
            credentials: None,
            ca: None,
        };
        let ca =
            first_variable(&["AWS_CA_BUNDLE"]).map(std::fs::read).transpose().context("AWS_CA_BUNDLE")?;
        Bucket::with_credentials(&bucket, None, ca.as_deref())
    }

    fn with_credentials(
        bucket: &BackupBucket,
        credentials: Option<String>,
        ca: Option<&[u8]>,
    ) -> anyhow::Result<Bucket> {
        let http = Client::builder()
            .tls_backend_preconfigured(rscaler_trust::named(ca).map_err(|why| anyhow!("`ca`: {why}"))?)
            // Redirects are not followed, because S3 redirects to another region, for which the signature is not valid.
            .redirect(redirect::Policy::none())
            // Malformed headers are tolerated, because gateways in front of a store send them. Reading the backup back still detects
            // damage.
            .http1_allow_obsolete_multiline_headers_in_responses(true)
            .http1_allow_spaces_after_header_name_in_responses(true)
            .http1_ignore_invalid_headers_in_responses(true)
            .http1_max_headers(HEADERS_MAX)
            .connect_timeout(CONNECT_TIMEOUT)
            .read_timeout(READ_TIMEOUT)
            .build()?;
        let prefix = bucket.prefix.clone();
        let bucket = locate(bucket)?;
        Ok(Bucket { http, bucket, prefix, credentials, keys: Mutex::default() })
    }

    fn key(&self, name: &str) -> String {
        format!("{}{name}", self.prefix)
    }

    async fn keys(&self) -> anyhow::Result<Credentials> {
        let mut kept = self.keys.lock().await;
        if let Some((keys, _)) = kept.as_ref().filter(|(_, found)| found.elapsed() < KEYS_KEPT_FOR) {
            return Ok(keys.clone());
        }
        let found =
            rscaler_providers::account_keys(self.bucket.region(), self.credentials.as_deref()).await?;
        let keys = match found.session_token {
            Some(token) => Credentials::new_with_token(found.access_key_id, found.secret_access_key, token),
            None => Credentials::new(found.access_key_id, found.secret_access_key),
        };
        Ok(kept.insert((keys, Instant::now())).0.clone())
    }

    /// Sends the request that `sign` makes. It is repeated if the network or the service fails.
    async fn send(&self, sign: &(dyn Fn(&Credentials) -> RequestBuilder + Sync)) -> anyhow::Result<Response> {
        let mut tried = 0;
        loop {
            tried += 1;
            let (error, is_transient) = match sign(&self.keys().await?).send().await {
                Ok(response) if response.status().is_success() => return Ok(response),
                Ok(response) => {
                    let status = response.status();
                    let answer = text(response).await.unwrap_or_default();
                    (refusal(status, &answer), is_transient(status, &answer))
                }
                // The URL is removed from the error: it contains the signature, and every viewer can read why a backup has failed.
                Err(error) => (error.without_url().into(), true),
            };
            if !is_transient || tried == TRIES {
                return Err(error);
            }
            sleep(Duration::from_millis(250) * 2u32.pow(tried)).await;
        }
    }

    /// The signed URL that starts a multipart upload. The library's own has `uploads=1`, but AWS's clients send no value, and some
    /// services accept only that.
    fn create_url(&self, keys: &Credentials, key: &str) -> Url {
        rusty_s3::signing::sign(
            &SystemTime::now().try_into().unwrap_or_default(),
            rusty_s3::Method::Post,
            self.bucket.object_url(key),
            keys.key(),
            keys.secret(),
            keys.token(),
            self.bucket.region(),
            SIGNED_FOR.as_secs(),
            [("uploads", "")].into_iter(),
            std::iter::empty(),
        )
    }

    async fn upload(
        &self,
        key: &str,
        id: &str,
        mut pieces: BoxStream<'_, io::Result<Bytes>>,
    ) -> anyhow::Result<()> {
        let mut part = BytesMut::new();
        let mut tags = Vec::new();
        while let Some(piece) = pieces.try_next().await.context("the peer can't read its data")? {
            part.extend_from_slice(&piece);
            let part_bytes = PART_BYTES << (tags.len() / PARTS_OF_A_SIZE);
            // The data is cut into parts of exactly `part_bytes`, because some services require parts of equal size.
            while part.len() > part_bytes {
                tags.push(
                    self.upload_part(key, id, tags.len() + 1, part.split_to(part_bytes).freeze()).await?,
                );
            }
        }
        tags.push(self.upload_part(key, id, tags.len() + 1, part.freeze()).await?);
        // The body is checked for an error, because S3 sends the status 200 before it has completed the upload.
        let mut tried = 0;
        loop {
            tried += 1;
            let answer = text(self.send(&|keys| self.complete_request(keys, key, id, &tags)).await?).await?;
            if !answer.contains("<Error>") && elements(&answer, "Error").is_empty() {
                return Ok(());
            } else if tried == TRIES || !is_transient(StatusCode::OK, &answer) {
                return Err(refusal(StatusCode::OK, &answer));
            }
        }
    }

    fn complete_request(&self, keys: &Credentials, key: &str, id: &str, tags: &[String]) -> RequestBuilder {
        let action =
            self.bucket.complete_multipart_upload(Some(keys), key, id, tags.iter().map(String::as_str));
        self.http.post(action.sign(SIGNED_FOR)).header("content-type", "application/xml").body(action.body())
    }

    fn abort_request(&self, keys: &Credentials, key: &str, id: &str) -> RequestBuilder {
        self.http.delete(self.bucket.abort_multipart_upload(Some(keys), key, id).sign(SIGNED_FOR))
    }

    fn get_request(&self, keys: &Credentials, key: &str) -> RequestBuilder {
        self.http.get(self.bucket.get_object(Some(keys), key).sign(SIGNED_FOR))
    }

    fn delete_request(&self, keys: &Credentials, key: &str) -> RequestBuilder {
        self.http.delete(self.bucket.delete_object(Some(keys), key).sign(SIGNED_FOR))
    }

    /// The request for one page of the keys that begin with `start`. `token` comes from the page before.
    fn list_request(&self, keys: &Credentials, start: &str, token: Option<&str>) -> RequestBuilder {
        let mut action = self.bucket.list_objects_v2(Some(keys));
        action.with_prefix(self.key(start));
        // Our keys need no encoding, and services differ in what they encode.
        action.query_mut().remove("encoding-type");
        if let Some(token) = token {
            action.with_continuation_token(token);
        }
        self.http.get(action.sign(SIGNED_FOR))
    }

    fn part_request(
        &self,
        keys: &Credentials,
        key: &str,
        id: &str,
        number: u16,
        md5: &str,
    ) -> RequestBuilder {
        let mut action = self.bucket.upload_part(Some(keys), key, number, id);
        action.headers_mut().insert("content-md5", md5.to_string());
        self.http.put(action.sign(SIGNED_FOR)).header("content-md5", md5)
    }

    /// Begins a multipart upload, and returns its id.
    async fn begin_upload(&self, key: &str) -> anyhow::Result<String> {
        let response =
            self.send(&|keys| self.http.post(self.create_url(keys, key)).header("content-length", 0)).await?;
        elements(&text(response).await?, "UploadId").pop().context(NOT_S3)
    }

    /// Returns the ETag of the part.
    async fn upload_part(&self, key: &str, id: &str, number: usize, part: Bytes) -> anyhow::Result<String> {
        if number > PARTS_MAX {
            bail!("it has more than {PARTS_MAX} parts");
        }
        let number = u16::try_from(number)?;
        // The MD5 checksum is sent, because a bucket with Object Lock refuses a part without it.
        let md5 = base64::engine::general_purpose::STANDARD.encode(md5::compute(&part).0);
        let response =
            self.send(&|keys| self.part_request(keys, key, id, number, &md5).body(part.clone())).await?;
        Ok(response.headers().get("etag").context("the answer has no ETag")?.to_str()?.to_string())
    }
}

/// The value of the first of these environment variables that is set and not empty.
fn first_variable(names: &[&str]) -> Option<String> {
    names.iter().find_map(|name| std::env::var(name).ok().filter(|text| !text.is_empty()))
}

#[async_trait]
impl Destination for Bucket {
    fn location(&self, name: &str) -> String {
        format!("s3://{}/{}", self.bucket.name(), self.key(name))
    }

    async fn write(
        &self,
        name: &str,
        pieces: BoxStream<'_, io::Result<Bytes>>,
    ) -> anyhow::Result<Option<String>> {
        let key = &self.key(name);
        let id = &self.begin_upload(key).await?;
        let uploaded = self.upload(key, id, pieces).await;
        if uploaded.is_err() {
            let _ = self.send(&|keys| self.abort_request(keys, key, id)).await;
        }
        uploaded.map(|()| None)
    }

    async fn read(&self, name: &str) -> anyhow::Result<Pieces> {
        let key = &self.key(name);
        let pieces = self.send(&|keys| self.get_request(keys, key)).await?.bytes_stream();
        Ok(pieces.map_err(|error| io::Error::other(error.without_url())).boxed())
    }

    async fn list(&self, start: &str) -> anyhow::Result<Vec<String>> {
        let mut names = Vec::new();
        let mut token = None::<String>;
        for _ in 0..PAGES_MAX {
            let page =
                text(self.send(&|keys| self.list_request(keys, start, token.as_deref())).await?).await?;
            let is_list = ["IsTruncated", "Name"].iter().any(|name| !elements(&page, name).is_empty());
            ensure!(is_list, NOT_S3);
            let keys = elements(&page, "Key");
            names.extend(keys.iter().filter_map(|key| key.strip_prefix(&self.prefix)).map(str::to_string));
            token = elements(&page, "NextContinuationToken").pop().filter(|token| !token.is_empty());
            if token.is_none() {
                return Ok(names);
            }
        }
        bail!("too many keys begin with `{}`", self.key(start))
    }

    async fn delete(&self, name: &str) -> anyhow::Result<()> {
        let key = &self.key(name);
        self.send(&|keys| self.delete_request(keys, key)).await.map(drop)
    }
}

fn locate(bucket: &BackupBucket) -> anyhow::Result<rusty_s3::Bucket> {
    let BackupBucket { name, region, .. } = bucket;
    let (endpoint, style) = match &bucket.endpoint_url {
        Some(url) => (format!("{}/", url.trim_end_matches('/')), UrlStyle::Path),
        None => {
            let domain = if region.starts_with("cn-") { "amazonaws.com.cn" } else { "amazonaws.com" };
            // A bucket name with dots goes into the URL's path, because AWS's certificate would not cover it as part of the host name.
            let style = if name.contains('.') { UrlStyle::Path } else { UrlStyle::VirtualHost };
            (format!("https://s3.{region}.{domain}/"), style)
        }
    };
    let endpoint = endpoint.parse().context("`endpoint_url`")?;
    rusty_s3::Bucket::new(endpoint, style, name.clone(), region.clone()).context("`endpoint_url`")
}

async fn text(mut response: Response) -> anyhow::Result<String> {
    let mut bytes = Vec::new();
    while let Some(chunk) = response.chunk().await.map_err(reqwest::Error::without_url)? {
        bytes.extend_from_slice(&chunk);
        if bytes.len() > ANSWER_BYTES_MAX {
            bail!("the answer is too large");
        }
    }
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

/// The texts of the elements with this local name. Services differ in their namespaces, and in the names of their roots.
fn elements(answer: &str, name: &str) -> Vec<String> {
    // Leading spaces are trimmed, because a service may send them to keep the connection alive.
    let Ok(document) = roxmltree::Document::parse(answer.trim_start()) else { return Vec::new() };
    let found = document.descendants().filter(|node| node.tag_name().name() == name);
    found.map(|node| node.text().unwrap_or_default().to_string()).collect()
}

/// Whether the same request may succeed later.
fn is_transient(status: StatusCode, answer: &str) -> bool {
    let codes = elements(answer, "Code");
    status.is_server_error()
        || status == StatusCode::TOO_MANY_REQUESTS
        || codes.iter().any(|code| ["RequestTimeout", "InternalError", "SlowDown"].contains(&code.as_str()))
}

/// Takes only the code and the message of an error. Its other elements may repeat the request with its token.
fn refusal(status: StatusCode, answer: &str) -> anyhow::Error {
    match (elements(answer, "Code").pop().as_deref(), elements(answer, "Message").pop()) {
        (Some(code @ "PermanentRedirect"), _) => anyhow!("{code}: the bucket is in another `region`"),
        (Some(code), Some(message)) => anyhow!("{code}: {message}"),
        (Some(code), None) => anyhow!("{code}"),
        (None, _) => anyhow!("the service answered {status}"),
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_bucket_is_found_at_aws_and_elsewhere() {
        for (name, region, endpoint, expected) in [
            ("ours", "eu-west-1", None, "https://ours.s3.eu-west-1.amazonaws.com/"),
            ("ours.eu", "eu-west-1", None, "https://s3.eu-west-1.amazonaws.com/ours.eu/"),
            ("ours", "cn-north-1", None, "https://ours.s3.cn-north-1.amazonaws.com.cn/"),
            ("ours", "auto", Some("https://example.com:9000/s3"), "https://example.com:9000/s3/ours/"),
        ] {
            let bucket = BackupBucket {
                name: name.to_string(),
                prefix: String::new(),
                region: region.to_string(),
                endpoint_url: endpoint.map(str::to_string),
                credentials: None,
                ca: None,
            };
            assert_eq!(locate(&bucket).unwrap().base_url().as_str(), expected);
        }
    }

    #[test]
    fn elements_are_found_whatever_their_root_and_namespace() {
        for answer in [
            r#"<?xml version="1.0"?><InitiateMultipartUpload><UploadId>a&amp;b</UploadId></InitiateMultipartUpload>"#,
            r#" <Result xmlns="http://doc.s3.amazonaws.com/2006-03-01"><UploadId>a&#38;b</UploadId></Result>"#,
            r#"<s3:Result xmlns:s3="urn:s3"><s3:UploadId>a&amp;b</s3:UploadId></s3:Result>"#,
        ] {
            assert_eq!(elements(answer, "UploadId"), ["a&b"], "{answer}");
        }
        assert!(elements("<html><p>Sign in</html>", "UploadId").is_empty());
    }

    #[tokio::test]
    async fn an_answer_with_sloppy_headers_is_read() {
        use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};

        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let place = BackupBucket {
            name: "ours".to_string(),
            prefix: String::new(),
            region: "auto".to_string(),
            endpoint_url: Some(format!("http://{}", listener.local_addr().unwrap())),
            credentials: None,
            ca: None,
        };
        let bucket = Bucket::with_credentials(&place, None, None).unwrap();
        *bucket.keys.lock().await = Some((Credentials::new("a", "b"), Instant::now()));
        tokio::spawn(async move {
            let mut stream = BufReader::new(listener.accept().await.unwrap().0);
            let mut request = String::new();
            while stream.read_line(&mut request).await.unwrap() > 2 {}
            let sloppy = "X-Folded: a\r\n b\r\nno colon\r\n".to_string() + &"X-Many: a\r\n".repeat(200);
            let answer = format!("HTTP/1.1 200 OK\r\nETag : \"1\"\r\n{sloppy}Content-Length: 0\r\n\r\n");
            stream.write_all(answer.as_bytes()).await.unwrap();
        });
        assert_eq!(bucket.upload_part("key", "id", 1, Bytes::new()).await.unwrap(), "\"1\"");
    }

    #[test]
    fn a_refusal_does_not_repeat_the_request() {
        let answer = "<Error><Code>ExpiredToken</Code><Message>It has expired.</Message><Token-0>hunter2</Token-0></Error>";
        assert_eq!(refusal(StatusCode::BAD_REQUEST, answer).to_string(), "ExpiredToken: It has expired.");
    }

    #[test]
    fn transient_errors_are_also_recognized_by_their_codes() {
        let error = |code| format!("<Error><Code>{code}</Code></Error>");
        assert!(is_transient(StatusCode::BAD_REQUEST, &error("RequestTimeout")));
        assert!(is_transient(StatusCode::OK, &error("InternalError")));
        assert!(!is_transient(StatusCode::FORBIDDEN, &error("AccessDenied")));
    }
}
