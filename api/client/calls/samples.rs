//! Series and their samples.

use std::ops::RangeInclusive;

use reqwest::Method;
use serde::Deserialize;
use serde_json::json;

use super::objects::object_path;
use super::segment;
use crate::{Call, Client, Error};
use rscaler_types::{
    ClusterFailure, CounterTrial, DeleteSamples, FormerNode, Kind, PromqlAnswer, Pushed, SampleQuery,
    SampleUsage, SamplesAnswer, SamplesDeleted, SamplesPushed, SeriesInfo, TryCounter,
};

impl Client {
    /// The samples of a counter on all hosts of a cluster.
    pub async fn cluster_samples(
        &self,
        cluster: &str,
        counter: &str,
        query: &SampleQuery,
    ) -> Result<SamplesAnswer, Error> {
        let path = format!("{}/counters/{}/samples", object_path(Kind::Cluster, cluster), segment(counter));
        self.fetch(Call::get(path).filter(query)?).await
    }

    /// The samples of a counter on a host, or on one of its JVMs.
    pub async fn node_samples(
        &self,
        node: &str,
        jvm: Option<&str>,
        counter: &str,
        query: &SampleQuery,
    ) -> Result<SamplesAnswer, Error> {
        let jvm = jvm.map_or_else(String::new, |jvm| format!("/jvms/{}", segment(jvm)));
        let path = format!("{}{jvm}/counters/{}/samples", object_path(Kind::Node, node), segment(counter));
        self.fetch(Call::get(path).filter(query)?).await
    }

    /// The series of a cluster's hosts, at most `most`; of all hosts if there is no `cluster`.
    pub async fn series(&self, cluster: Option<&str>, most: usize) -> Result<Vec<SeriesInfo>, Error> {
        self.read_list(Call::get("/api/v1/series").filter(&json!({"cluster": cluster}))?, most).await
    }

    /// The hosts that have left a cluster and still have samples, at most `most`; those of all clusters if there is no `cluster`.
    pub async fn former_nodes(&self, cluster: Option<&str>, most: usize) -> Result<Vec<FormerNode>, Error> {
        self.read_list(Call::get("/api/v1/former-nodes").filter(&json!({"cluster": cluster}))?, most).await
    }

    /// How much room the samples take.
    pub async fn sample_usage(&self) -> Result<SampleUsage, Error> {
        self.fetch(Call::get("/api/v1/samples/usage")).await
    }

    /// Deletes samples, or only counts their series.
    pub async fn delete_samples(&self, which: &DeleteSamples) -> Result<SamplesDeleted, Error> {
        self.fetch(Call::new(Method::DELETE, "/api/v1/samples").filter(which)?).await
    }

    /// Evaluates a PromQL expression at a time in ms since the Unix epoch, or now.
    pub async fn promql(&self, query: &str, at_ms: Option<i64>) -> Result<PromqlAnswer, Error> {
        let asked = json!({"query": query, "time": at_ms.map(seconds)});
        self.fetch(Call::get("/prometheus/api/v1/query").filter(&asked)?).await
    }

    /// Evaluates a PromQL expression at each step of a time range. All times are in ms.
    pub async fn promql_range(
        &self,
        query: &str,
        range_ms: RangeInclusive<i64>,
        step_ms: i64,
    ) -> Result<PromqlAnswer, Error> {
        let [start, end, step] = [*range_ms.start(), *range_ms.end(), step_ms].map(seconds);
        let asked = json!({"query": query, "start": start, "end": end, "step": step});
        self.fetch(Call::get("/prometheus/api/v1/query_range").filter(&asked)?).await
    }

    /// Returns the failing counters among those that are read once for a whole cluster.
    pub async fn cluster_failures(&self) -> Result<Vec<ClusterFailure>, Error> {
        self.read_list(Call::get("/api/v1/cluster-failures"), crate::ITEMS_MAX).await
    }

    /// Reads a counter once, and stores nothing.
    pub async fn try_counter(&self, asked: &TryCounter) -> Result<CounterTrial, Error> {
        self.fetch(Call::post("/api/v1/counters/try").json(asked)?).await
    }

    /// Writes samples of counters of type `push`.
    pub async fn push_samples(&self, samples: &Pushed) -> Result<SamplesPushed, Error> {
        self.fetch(Call::post("/api/v1/samples").json(samples)?).await
    }

    /// Like [`Client::promql_range`], with the extremes between the steps.
    pub async fn promql_graph(
        &self,
        query: &str,
        range_ms: RangeInclusive<i64>,
        step_ms: i64,
    ) -> Result<PromqlGraph, Error> {
        let [start, end, step] = [*range_ms.start(), *range_ms.end(), step_ms].map(seconds);
        let asked = json!({"query": query, "start": start, "end": end, "step": step});
        self.fetch(Call::get("/prometheus/api/v1/query_graph").filter(&asked)?).await
    }
}

/// The answer to a range query, with what happened between its steps. Times are in seconds.
#[derive(Clone, PartialEq, Debug, Deserialize)]
pub struct PromqlGraph {
    /// The values at the steps.
    #[serde(flatten)]
    pub answer: PromqlAnswer,
    /// For each series: the end of a step, and the lowest and the highest value within it.
    pub extremes: Vec<Vec<(f64, String, String)>>,
    /// This is set if the extremes may be inexact. A peak that was shorter than this time may have been higher or lower than reported.
    pub resolution: Option<f64>,
}

fn seconds(ms: i64) -> String {
    (ms as f64 / 1000.0).to_string()
}
