//! The calls about packs. They are not methods of [`Client`], because the package `rscaler-api` would then expose them to other
//! programs.

use rscaler_types::PackObject;

use crate::{Call, Client, Error, ITEMS_MAX};

/// The objects that were made from packs. `edits` is `keep` or `replace`, and decides the conflicts in their updates.
///
/// # Errors
/// The request has failed.
pub async fn objects(client: &Client, edits: Option<&str>) -> Result<Vec<PackObject>, Error> {
    let mut call = Call::get("/api/v1/pack-objects");
    if let Some(edits) = edits {
        call = call.query("edits", edits);
    }
    client.read_list(call, ITEMS_MAX).await
}
