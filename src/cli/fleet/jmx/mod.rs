//! `jmx`: shows the MBeans of JVMs, and creates counters for their attributes.

mod browsed;
mod counter;

use anyhow::bail;
use clap::Subcommand;
use rscaler_client::{Client, Error};
use rscaler_documents::starter;
use rscaler_types::{Kind, Mbean, Span};
use serde_json::json;

use crate::failure::{Done, Failure};
use crate::output;
use crate::output::{Format, field};
use crate::values;

/// The command shows at most this many MBeans.
const MBEANS_MAX: usize = 5000;

/// What can be done with JVMs.
#[derive(Subcommand, Debug)]
pub enum JmxCommand {
    /// Show MBeans of a JVM with their attributes, present values and operations
    Browse {
        /// The host and its JVM, such as web01/tomcat
        #[arg(value_name = "HOST/JVM", value_parser = node_jvm)]
        at: NodeJvm,
        /// Only MBeans whose names match this pattern, such as 'java.lang:*'
        pattern: Option<String>,
        /// Also show operations
        #[arg(long)]
        operations: bool,
        /// Do not read the values of attributes
        #[arg(long)]
        no_values: bool,
    },
    /// Create a counter for an attribute of an MBean
    AddCounter {
        /// The host and its JVM, such as web01/tomcat
        #[arg(value_name = "HOST/JVM", value_parser = node_jvm)]
        at: NodeJvm,
        /// Name of the MBean, or a pattern: each MBean that matches becomes an instance
        mbean: String,
        /// The attribute
        attribute: String,
        /// Which value of composite data to read, such as `used`
        key: Option<String>,
        /// The name of the counter. Default: made from the names of the MBean and the attribute
        #[arg(long)]
        name: Option<String>,
        /// The value only grows: store its growth per second
        #[arg(long)]
        rate: bool,
        /// How often to read it
        #[arg(long, default_value = "10s", value_name = "DURATION", value_parser = values::duration)]
        interval: Span,
        /// The unit, such as bytes
        #[arg(long, default_value = "")]
        unit: String,
        /// The clusters on whose hosts to read it. Default: the host's cluster
        #[arg(long = "cluster", value_name = "CLUSTER")]
        clusters: Vec<String>,
    },
    /// Print counters that most JVMs need, for `rscaler apply -f -`
    StarterCounters {
        /// Also print counters for Tomcat's requests, errors, times, threads and sessions
        #[arg(long)]
        tomcat: bool,
        /// How often to read them
        #[arg(long, default_value = "10s", value_name = "DURATION", value_parser = values::duration)]
        interval: Span,
        /// The clusters on whose hosts to read them. Default: all
        #[arg(long = "cluster", value_name = "CLUSTER")]
        clusters: Vec<String>,
    },
}

/// A JVM of a host.
#[derive(Clone, Debug)]
pub struct NodeJvm {
    node: String,
    jvm: String,
}

fn node_jvm(text: &str) -> anyhow::Result<NodeJvm> {
    match text.split_once('/') {
        Some((node, jvm)) if !node.is_empty() && !jvm.is_empty() && !jvm.contains('/') => {
            Ok(NodeJvm { node: node.to_string(), jvm: jvm.to_string() })
        }
        _ => bail!("a host and its JVM with a slash between them, such as web01/tomcat"),
    }
}

/// Runs `rscaler jmx`. It calls `connect` only if it needs a control plane, which `starter-counters` does not.
pub(crate) async fn run(
    connect: impl Fn() -> Result<Client, Failure>,
    format: Format,
    command: JmxCommand,
) -> Done {
    match command {
        JmxCommand::Browse { at, pattern, operations, no_values } => {
            let mbeans = mbeans(&connect()?, &at, pattern.as_deref(), !no_values).await?;
            if format != Format::Table {
                return output::items(format, &mbeans, &[]);
            }
            if mbeans.is_empty() {
                return Err(Failure::Failed("no MBean matches".to_string()));
            }
            output::items(format, &mbeans.iter().flat_map(browsed::rows).collect::<Vec<_>>(), browsed::ROWS)?;
            if operations {
                output::print_line(&browsed::operations(&mbeans))?;
            }
            Ok(())
        }
        JmxCommand::AddCounter { at, mbean, attribute, key, name, rate, interval, unit, clusters } => {
            let client = connect()?;
            let found = mbeans(&client, &at, Some(&mbean), true).await?;
            counter::check(&found, &mbean, &attribute, key.as_deref())?;
            let clusters = match clusters.is_empty() {
                true => vec![field(&client.get(Kind::Node, &at.node).await?, "cluster")],
                false => clusters,
            };
            let name = name.unwrap_or_else(|| counter::name(&mbean, &attribute, key.as_deref()));
            let mut counter = json!({
                "name": name, "type": "jmx", "mbean": mbean, "attribute": attribute, "interval": interval,
                "unit": unit, "rate": rate, "clusters": clusters,
            });
            if let Some(key) = key {
                counter["key"] = json!(key);
            }
            let made = client.create(Kind::Counter, &counter).await?;
            let needs_quotes = name.contains(['-', '.']);
            eprintln!(
                "In PromQL, its metric is {}",
                if needs_quotes { format!("{{\"{name}\"}}") } else { name.clone() }
            );
            match format {
                Format::Table => output::print_line(&format!("counter/{name} created")),
                _ => output::object(format, &made),
            }
        }
        JmxCommand::StarterCounters { tomcat, interval, clusters } => {
            output::print_line(starter::counters(tomcat, interval, &clusters).trim_end())
        }
    }
}

async fn mbeans(
    client: &Client,
    at: &NodeJvm,
    pattern: Option<&str>,
    values: bool,
) -> Result<Vec<Mbean>, Error> {
    client.mbeans(&at.node, &at.jvm, pattern, values, MBEANS_MAX).await
}
