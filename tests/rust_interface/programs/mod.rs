//! Programs as people could write them for a release. Each has compiled and passed with its release. Never adapt one: if it
//! fails, so do other people's programs.
#![allow(deprecated)]

mod client_of_03bca96;
mod peer_of_03bca96;
mod peer_of_0aef95c;
pub(crate) mod support;
mod traits_of_03bca96;
mod variants_of_0aef95c;
