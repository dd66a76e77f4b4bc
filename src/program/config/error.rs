//! The reasons why the value of one setting is invalid.

use std::io;
use std::time::Duration;

use rscaler_types::InvalidSize;

use super::peers::PEERS_MAX;
use super::read::{LABELS_MAX, SECRET_CHARS_MIN};

const ADVERTISE_ADVICE: &str = "name this peer's address in the list with --peer-advertise";

/// Why the value of a setting is invalid. The message does not name the setting, because the caller puts the flag, the variable or
/// the file in front of it.
#[derive(Debug, thiserror::Error)]
pub(crate) enum InvalidValue {
    // The following errors are about numbers, durations and sizes.
    #[error("`{0}` is neither true nor false")]
    NotABoolean(String),
    #[error("`{text}` is not a number from 1 to {max}")]
    CountOutOfRange { text: String, max: u32 },
    #[error("`{0}` is not a duration: use a number with ms, s, m or h, such as 90s")]
    NotADuration(String),
    #[error("`{text}` is not between {min:?} and {max:?}")]
    DurationOutOfRange { text: String, min: Duration, max: Duration },
    #[error(transparent)]
    NotASize(#[from] InvalidSize),
    #[error("`{0}` is less than 16MiB, with which no script can start")]
    ScriptLimitTooSmall(String),

    // The following errors are about addresses.
    #[error("`{0}` is not host:port, such as 10.0.0.1:7700")]
    NotHostAndPort(String),
    #[error("`{address}`: {error}")]
    LookupFailed { address: String, error: io::Error },
    #[error("`{0}` has no address")]
    NoIpAddress(String),
    #[error("`{0}` is not a URL that begins with http:// or https://")]
    NotAUrl(String),

    // The following errors are about the setting `peers`.
    #[error("other peers can't connect to `{0}`: give the machine's name or address, and its port")]
    WildcardPeer(String),
    #[error("`{0}` is listed twice")]
    DuplicatePeer(String),
    #[error("a control plane has at most {PEERS_MAX} peers")]
    TooManyPeers,
    #[error("it must have this peer's `peer_advertise`, `{0}`")]
    AdvertisedAddressNotListed(String),
    #[error("none of these addresses is this peer's: {ADVERTISE_ADVICE}")]
    OwnAddressNotListed,
    #[error("{} all lead to this machine: {ADVERTISE_ADVICE}", .0.join(", "))]
    OwnAddressAmbiguous(Vec<String>),

    // The following errors are about the setting `labels`.
    #[error("`{0}` is not a label: use NAME=VALUE, such as `zone=eu-1`")]
    NotALabel(String),
    #[error("a peer has at most {LABELS_MAX} labels")]
    TooManyLabels,

    // The following errors are about files with secrets. The messages name the file, and never quote its content.
    #[error("`{file}` can't be read: {error}")]
    UnreadableFile { file: String, error: io::Error },
    #[error("standard input: {0}")]
    UnreadableInput(io::Error),
    #[error("there is no token in `{file}`")]
    NoJoinToken { file: String },
    #[error(
        "`{file}` must have at least {SECRET_CHARS_MIN} characters, which nobody can guess: use `openssl rand -hex 32`"
    )]
    SecretTooShort { file: String },
    #[error("`{file}` must have one word of at most 1024 ASCII characters")]
    MalformedAdminToken { file: String },
    #[error("`{file}` must have one line with a password of 8 to 1024 bytes")]
    MalformedAdminPassword { file: String },
    #[error("it is only for a new control plane, and this peer joins one")]
    OnlyForNewControlPlane,

    // The following errors are about external programs.
    #[error("there is no program `{0}`")]
    NoPython(String),
    #[error("there is no Java runtime in `{0}`: no lib/server/libjvm.so")]
    NoJava(String),
}
