//! Configuration objects.
//!
//! The document of an object is read into a [`Resource`](rscaler_types::Resource) of its kind, or into a
//! [`Value`], which fits every kind.

use bytes::Bytes;
use reqwest::Method;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::segment;
use crate::{Call, Client, Error, ITEMS_MAX};
use rscaler_types::{
    ApplyAnswer, ApplyOptions, FabricTasks, FileVersion, Kind, List, Name, PackObject, Reference,
};

impl Client {
    /// Objects of a kind in the order of their names, at most `most`. If there is a `selector`, only objects with
    /// these labels: `app=web,tier!=db,owner,!old`.
    pub async fn list<T: DeserializeOwned>(
        &self,
        kind: Kind,
        selector: Option<&str>,
        most: usize,
    ) -> Result<Vec<T>, Error> {
        self.read_list(Call::get(kind_path(kind)).filter(&json!({"selector": selector}))?, most).await
    }

    /// Like [`Client::list`], for the objects of one cluster. The error has status 400 if the kind has no such filter.
    pub async fn list_of_cluster<T: DeserializeOwned>(
        &self,
        kind: Kind,
        selector: Option<&str>,
        cluster: &Name,
        most: usize,
    ) -> Result<Vec<T>, Error> {
        let filter = json!({"selector": selector, "cluster": cluster});
        self.read_list(Call::get(kind_path(kind)).filter(&filter)?, most).await
    }

    /// Returns the tokens that a user has created, directly or through other tokens.
    pub async fn tokens_created_by(
        &self,
        user: &Name,
    ) -> Result<Vec<rscaler_types::Resource<rscaler_types::Token>>, Error> {
        let filter = json!({"creator": format!("user/{user}")});
        self.read_list(Call::get(kind_path(Kind::Token)).filter(&filter)?, ITEMS_MAX).await
    }

    /// Erases the earlier values of a secret, which are otherwise kept for a day.
    pub async fn erase_secret(&self, name: &Name) -> Result<(), Error> {
        self.read(Call::post(format!("{}/erase", object_path(Kind::Secret, name.as_str())))).await.map(drop)
    }

    /// Returns the objects that use this object. The error has status 404 if the peer's release does not have this route.
    pub async fn references(&self, kind: Kind, name: &Name) -> Result<Vec<Reference>, Error> {
        let filter = json!({"kind": kind.as_str(), "name": name});
        self.read_list(Call::get("/api/v1/references").filter(&filter)?, ITEMS_MAX).await
    }

    /// Converts a dashboard of Grafana, and tries its queries. Each pair in `jobs` is a job, and the job that replaces it.
    pub async fn convert_grafana(&self, source: &Value, jobs: &[(String, String)]) -> Result<Value, Error> {
        let pairs = Vec::from_iter(jobs.iter().map(|(from, to)| format!("{from}={to}")));
        let filter = json!({"jobs": (!pairs.is_empty()).then(|| pairs.join(","))});
        self.fetch(Call::post("/api/v1/dashboards/convert-grafana").filter(&filter)?.json(source)?).await
    }

    /// Returns an object. The error has status 404 if there is none of this name.
    pub async fn get<T: DeserializeOwned>(&self, kind: Kind, name: &str) -> Result<T, Error> {
        self.fetch(Call::get(object_path(kind, name))).await
    }

    /// Creates an object. The error has status 409 if the name is taken.
    pub async fn create<T: Serialize + DeserializeOwned>(&self, kind: Kind, object: &T) -> Result<T, Error> {
        self.fetch(Call::post(kind_path(kind)).json(object)?).await
    }

    /// Creates or replaces an object. With a `version`, the object is replaced only if it still has that version;
    /// otherwise the error has status 412.
    pub async fn put<T: Serialize + DeserializeOwned>(
        &self,
        kind: Kind,
        name: &str,
        object: &T,
        version: Option<u64>,
    ) -> Result<T, Error> {
        Ok(self.put_with_warnings(kind, name, object, version).await?.0)
    }

    /// Like [`Client::put`], and also returns the peer's warnings.
    pub async fn put_with_warnings<T: Serialize + DeserializeOwned>(
        &self,
        kind: Kind,
        name: &str,
        object: &T,
        version: Option<u64>,
    ) -> Result<(T, Vec<String>), Error> {
        let call = Call::new(Method::PUT, object_path(kind, name)).json(object)?;
        let answer = self.read(call.if_version(version)).await?;
        Ok((answer.json()?, answer.warnings))
    }

    /// Changes the fields of an object that a JSON merge patch (RFC 7396) names.
    pub async fn patch(&self, kind: Kind, name: &str, patch: &Value) -> Result<Value, Error> {
        Ok(self.patch_with_warnings(kind, name, patch).await?.0)
    }

    /// Like [`Client::patch`], and also returns the peer's warnings.
    pub async fn patch_with_warnings(
        &self,
        kind: Kind,
        name: &str,
        patch: &Value,
    ) -> Result<(Value, Vec<String>), Error> {
        let answer = self.read(Call::merge(object_path(kind, name), patch)).await?;
        Ok((answer.json()?, answer.warnings))
    }

    /// Deletes an object. The error has status 409 if another object needs it.
    pub async fn delete(&self, kind: Kind, name: &str) -> Result<(), Error> {
        self.delete_with_warnings(kind, name).await.map(drop)
    }

    /// Like [`Client::delete`], and returns the peer's warnings.
    pub async fn delete_with_warnings(&self, kind: Kind, name: &str) -> Result<Vec<String>, Error> {
        Ok(self.read(Call::new(Method::DELETE, object_path(kind, name))).await?.warnings)
    }

    /// Applies documents, in YAML or JSON: all of them, or none. The error has status 422 and names every mistake.
    pub async fn apply(
        &self,
        documents: impl Into<Bytes>,
        options: &ApplyOptions,
    ) -> Result<ApplyAnswer, Error> {
        self.fetch(Call::post("/api/v1/apply").body("application/yaml", documents.into()).filter(options)?)
            .await
    }

    /// Like [`Client::apply`], for documents that are already parsed.
    pub async fn apply_values(
        &self,
        documents: &[Value],
        options: &ApplyOptions,
    ) -> Result<ApplyAnswer, Error> {
        self.fetch(Call::post("/api/v1/apply").json(&documents)?.filter(options)?).await
    }

    /// Up to `most` changes of objects, newest first. With `own`, only those of the caller.
    pub async fn history(
        &self,
        kind: Option<Kind>,
        name: Option<&str>,
        own: bool,
        most: usize,
    ) -> Result<Vec<rscaler_types::HistoryEntry>, Error> {
        let filter = json!({"kind": kind.map(Kind::as_str), "name": name, "own": own});
        self.read_list(Call::get("/api/v1/history").filter(&filter)?, most).await
    }

    /// Undoes a change, or brings back a version of an object.
    pub async fn undo(&self, undo: &rscaler_types::Undo) -> Result<ApplyAnswer, Error> {
        self.fetch(Call::post("/api/v1/undo").json(undo)?).await
    }

    /// The OpenAPI description of the peer's API, with the fields of every kind.
    pub async fn openapi(&self) -> Result<Value, Error> {
        self.fetch(Call::get("/api/openapi.json")).await
    }

    /// The versions of a file that are kept, oldest first.
    pub async fn file_versions(&self, name: &str) -> Result<List<FileVersion>, Error> {
        self.fetch(Call::get(format!("{}/versions", object_path(Kind::File, name)))).await
    }

    /// Replaces the content of a file, or creates the file. Returns the peer's warnings.
    pub async fn put_file_content(&self, name: &str, content: Bytes) -> Result<Vec<String>, Error> {
        let call = Call::new(Method::PUT, format!("{}/content", object_path(Kind::File, name)));
        Ok(self.read(call.body("application/octet-stream", content)).await?.warnings)
    }

    /// The tasks of a Fabric script.
    pub async fn fabric_tasks(&self, file: &str) -> Result<FabricTasks, Error> {
        self.fetch(Call::get(format!("{}/tasks", object_path(Kind::File, file)))).await
    }

    /// The objects that were made from packs. `edits` is `keep` or `replace`, and decides the conflicts in their updates.
    pub async fn pack_objects(&self, edits: Option<&str>) -> Result<Vec<PackObject>, Error> {
        let mut call = Call::get("/api/v1/pack-objects");
        if let Some(edits) = edits {
            call = call.query("edits", edits);
        }
        self.read_list(call, ITEMS_MAX).await
    }
}

fn kind_path(kind: Kind) -> String {
    format!("/api/v1/{}", kind.plural())
}

pub(super) fn object_path(kind: Kind, name: &str) -> String {
    format!("{}/{}", kind_path(kind), segment(name))
}
