//! Hashes and verifies the passwords of users.

use std::sync::Arc;

use argon2::password_hash::phc::PasswordHash;
use argon2::password_hash::{PasswordHasher, PasswordVerifier};
use argon2::{Algorithm, Argon2, Params, Version};
use rscaler_model::{Name, Object, PasswordHash as StoredHash, Rights, Spec};

use super::convert::Prepared;
use crate::blocking;
use crate::context::Context;
use rscaler_types::Problem;
use rscaler_types::User;

/// Limit (Documents): The length of a user's password.
const PASSWORD_BYTES: std::ops::RangeInclusive<usize> = 8..=1024;

pub(super) async fn prepare(
    ctx: &Context,
    name: &Name,
    user: User,
    existing: Option<&Object>,
) -> Result<Prepared, Problem> {
    let present = existing.and_then(|object| object.spec.get::<rscaler_model::User>());
    let rights = user.rights().convert().map_err(|error| Problem::invalid(vec![error]))?;
    let Some(password) = user.password else {
        return match present {
            Some(present) => Ok(with_present_password(present, rights)),
            None => Err(Problem::field("/password", "a new user needs a password")),
        };
    };
    check_password(&password, "/password")?;
    if let Some(present) = present
        && verify_password(ctx, name, password.clone(), Some(&present.password)).await?
    {
        return Ok(with_present_password(present, rights));
    }
    let password = seal_password(ctx, name, password).await?;
    Ok(Prepared {
        spec: Spec::User(Box::new(rscaler_model::User { rights, password })),
        keeps: false,
        token: None,
        warnings: Vec::new(),
    })
}

fn with_present_password(present: &rscaler_model::User, rights: Rights) -> Prepared {
    Prepared {
        spec: Spec::User(Box::new(rscaler_model::User { rights, password: present.password.clone() })),
        keeps: true,
        token: None,
        warnings: Vec::new(),
    }
}

/// Hashes a password with Argon2id, as peers do.
///
/// # Errors
/// The system has no random bytes.
pub fn hash_password(password: &str) -> Result<String, String> {
    let hash = argon2().hash_password(password.as_bytes());
    hash.map(|hash| hash.to_string()).map_err(|error| error.to_string())
}

fn argon2() -> Argon2<'static> {
    // 19 MiB and 2 passes: the first recommendation of OWASP, and the default of argon2.
    Argon2::new(Algorithm::Argon2id, Version::V0x13, Params::default())
}

/// Runs `work` on a separate thread. The number of such threads is limited, because a hash takes tens of milliseconds
/// of CPU time.
async fn hashing<T: Send + 'static>(
    ctx: &Context,
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, Problem> {
    let permit =
        Arc::clone(ctx.hashing()).acquire_owned().await.map_err(|error| Problem::internal(&error))?;
    blocking::spawn(move || {
        let done = work();
        drop(permit);
        done
    })
    .await
    .map_err(|error| Problem::internal(&error))
}

/// Refuses a password that is too short or too long. `pointer` names its field.
pub(crate) fn check_password(password: &str, pointer: &str) -> Result<(), Problem> {
    if !PASSWORD_BYTES.contains(&password.len()) {
        return Err(Problem::field(pointer, "a password must have 8 to 1024 bytes"));
    }
    Ok(())
}

/// A password as it is stored for the user `name`.
pub(crate) async fn seal_password(
    ctx: &Context,
    name: &Name,
    password: String,
) -> Result<StoredHash, Problem> {
    let hash = hashing(ctx, move || argon2().hash_password(password.as_bytes()).map(|hash| hash.to_string()));
    let hash = hash.await?.map_err(|error| Problem::internal(&error))?;
    ctx.handle().keyring().seal_password(name, &hash).map_err(|error| Problem::internal(&error))
}

/// A password is checked against this hash if the user does not exist, so that the answer takes as long as for an existing user. No
/// password matches it.
const UNKNOWN_USER_HASH: &str =
    "$argon2id$v=19$m=19456,t=2,p=1$MzMzMzMzMzMzMzMzMzMzMw$AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA";

/// Checks a password. `stored` is the hash of the user `name`, or `None` if there is no such user.
pub(crate) async fn verify_password(
    ctx: &Context,
    name: &Name,
    password: String,
    stored: Option<&StoredHash>,
) -> Result<bool, Problem> {
    let opened = stored.map(|stored| ctx.handle().keyring().open_password(name, stored)).transpose();
    let hash = opened.map_err(|error| Problem::internal(&error))?;
    hashing(ctx, move || {
        let hash = hash.as_deref().map_or(Ok(UNKNOWN_USER_HASH), std::str::from_utf8).unwrap_or_default();
        PasswordHash::new(hash)
            .is_ok_and(|parsed| argon2().verify_password(password.as_bytes(), &parsed).is_ok())
    })
    .await
}
