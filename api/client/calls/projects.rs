//! The versions and files of projects.

use bytes::Bytes;
use serde_json::json;

use super::objects::object_path;
use crate::{Call, Client, Error};
use rscaler_types::{FabricTasks, Kind, ProjectFiles, ProjectPush, ProjectPushed, ProjectState, RunStarted};

impl Client {
    /// Returns the versions of each project, for at most `most` projects.
    pub async fn project_states(&self, most: usize) -> Result<Vec<ProjectState>, Error> {
        self.read_list(Call::get("/api/v1/project-states"), most).await
    }

    /// The versions of a project, and how it was last fetched.
    pub async fn project_state(&self, name: &str) -> Result<ProjectState, Error> {
        self.fetch(Call::get(path(name, "state"))).await
    }

    /// The files of a project: those of the newest version, or of `version`.
    pub async fn project_files(&self, name: &str, version: Option<u64>) -> Result<ProjectFiles, Error> {
        self.fetch(Call::get(path(name, "files")).filter(&json!({"version": version}))?).await
    }

    /// The content of one `file` of a project, or else all of them as a `tar.gz` archive.
    pub async fn project_content(
        &self,
        name: &str,
        version: Option<u64>,
        file: Option<&str>,
    ) -> Result<Vec<u8>, Error> {
        let call = Call::get(path(name, "content")).filter(&json!({"version": version, "path": file}))?;
        Ok(self.read(call).await?.body)
    }

    /// The tasks of a Fabric script in a project. Default: the one that `fab` finds in its root.
    pub async fn project_tasks(&self, name: &str, script: Option<&str>) -> Result<FabricTasks, Error> {
        self.fetch(Call::get(path(name, "tasks")).filter(&json!({"path": script}))?).await
    }

    /// Adds a version to a project, or says which of its pieces have to be sent first. Also returns the peer's warnings.
    pub async fn push_project(
        &self,
        name: &str,
        push: &ProjectPush,
    ) -> Result<(ProjectPushed, Vec<String>), Error> {
        let answer = self.read(Call::post(path(name, "versions")).json(push)?).await?;
        Ok((answer.json()?, answer.warnings))
    }

    /// Stores a piece for [`Client::push_project`].
    pub async fn add_project_piece(&self, name: &str, piece: impl Into<Bytes>) -> Result<(), Error> {
        self.send_ignoring_body(
            Call::post(path(name, "pieces")).body("application/octet-stream", piece.into()),
        )
        .await
    }

    /// Starts a run that fetches the repository of a project.
    pub async fn sync_project(&self, name: &str) -> Result<RunStarted, Error> {
        self.fetch(Call::post(path(name, "sync"))).await
    }
}

fn path(project: &str, what: &str) -> String {
    format!("{}/{what}", object_path(Kind::Project, project))
}
