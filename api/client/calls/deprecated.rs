//! Older names of the calls for configuration objects.
#![allow(deprecated)]

use reqwest::{Method, StatusCode};
use serde::Serialize;
use serde_json::Value;

use super::objects::{kind_path, object_path};
use crate::{Call, Client, Error};
use rscaler_types::{Kind, List};

/// Which objects are listed.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
#[deprecated(note = "use `Client::list`")]
pub struct Listing {
    /// Only objects with these labels, such as `app=web,tier`.
    pub selector: Option<String>,
    /// Only objects of this cluster.
    pub cluster: Option<String>,
    /// A page has at most this many objects.
    pub limit: Option<u32>,
    /// The value of `next` from the previous page.
    pub cursor: Option<String>,
}

/// An object that was written.
#[derive(Clone, Debug, PartialEq)]
#[deprecated(note = "use `Client::put`")]
pub struct Written<T> {
    /// Whether the write has created the object.
    pub created: bool,
    /// The object as it is now.
    pub object: T,
}

impl Client {
    /// One page of the objects of a kind.
    #[deprecated(note = "use `Client::list`")]
    pub async fn list_values(&self, kind: Kind, listing: &Listing) -> Result<List<Value>, Error> {
        self.fetch(Call::get(kind_path(kind)).filter(listing)?).await
    }

    /// All objects of a kind, from the listing's `cursor` on.
    #[deprecated(note = "use `Client::list`")]
    pub async fn list_all(&self, kind: Kind, listing: &Listing) -> Result<Vec<Value>, Error> {
        let mut listing = Listing { limit: Some(500), ..listing.clone() };
        let mut all = Vec::new();
        loop {
            let page = self.list_values(kind, &listing).await?;
            all.extend(page.items);
            listing.cursor = page.next;
            if listing.cursor.is_none() {
                return Ok(all);
            }
        }
    }

    /// Returns an object as JSON.
    #[deprecated(note = "use `Client::get`")]
    pub async fn get_value(&self, kind: Kind, name: &str) -> Result<Value, Error> {
        self.get(kind, name).await
    }

    /// Creates an object from JSON.
    #[deprecated(note = "use `Client::create`")]
    pub async fn create_value(&self, kind: Kind, object: &Value) -> Result<Value, Error> {
        self.create(kind, object).await
    }

    /// Creates or replaces an object from JSON.
    #[deprecated(note = "use `Client::put`")]
    pub async fn put_value(
        &self,
        kind: Kind,
        name: &str,
        object: &Value,
        version: Option<u64>,
    ) -> Result<Written<Value>, Error> {
        let call = Call::new(Method::PUT, object_path(kind, name)).json(object)?;
        let answer = self.read(call.if_version(version)).await?;
        Ok(Written { created: answer.status == StatusCode::CREATED, object: answer.json()? })
    }
}
