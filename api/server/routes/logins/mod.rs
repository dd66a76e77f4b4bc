//! How people log in and out, and change their password.

pub(super) mod login;
pub(super) mod oidc_login;
pub(super) mod password;
pub(super) mod session;
