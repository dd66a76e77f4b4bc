//! Manages stored samples: which former nodes have some, how much room they take, and deleting them.

use std::str::FromStr;
use std::sync::Arc;

use rscaler_command::Command;
use rscaler_model::{Kind, Name, SeriesId, Timestamp};
use rscaler_state::{State, scaling_place};

use crate::blocking;
use crate::request::{Request, missing};
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;
use crate::routes::resources::cursor;
use crate::sample_usage::{measure, sample_usage};
use rscaler_access::caller::Caller;
use rscaler_access::{ADMINISTER, Access, On, VIEW};
use rscaler_types::Problem;
use rscaler_types::ResourceRef;
use rscaler_types::{DeleteSamples, FormerNode, List, SampleUsage, SamplesDeleted};

/// The series of this many nodes are looked up at once, because the state is locked meanwhile.
const NODES_AT_ONCE: usize = 128;

pub(crate) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::get(
            "/api/v1/former-nodes",
            Access::VIEWER.somewhere(),
            "Lists the hosts that were removed or have moved and still have samples, sorted by name",
            former_nodes,
        )
        .pages()
        .query("cluster", "Only hosts that have left this cluster.")
        .query("node", "Only hosts with this name.")
        .answers::<List<FormerNode>>(200, "One page of the list."),
        Endpoint::get(
            "/api/v1/samples/usage",
            Access::VIEWER.on(On::Shared),
            "Shows how much room the samples take, and whether some were deleted for lack of it",
            usage,
        )
        .answers::<SampleUsage>(200, "The figures of the peer that answers."),
        Endpoint::delete("/api/v1/samples", Access::ADMIN.somewhere(), "Deletes samples", delete)
            .describe(
                "Deletes the series that match all given parameters, with their samples of all times. At least one of `node`, \
                 `cluster` and `counter` is needed. It needs the role admin for the hosts concerned; with neither `node` nor \
                 `cluster`, for the whole control plane. Counters that are still read begin new series.",
            )
            .query("node", "The series of the host with this name, and of former hosts with the same name.")
            .query("cluster", "The series that were measured in this cluster. The cluster may have been deleted.")
            .query("counter", "The series of this counter.")
            .query("former", "`true`: only the series of hosts that were removed or have moved.")
            .query("dry_run", "`true`: only count them.")
            .answers::<SamplesDeleted>(200, "How many series were deleted, or would be."),
    ]
}

/// The end of a page of former nodes: the name and the number of the last one.
struct FormerNodeCursor(Name, u64);

impl FromStr for FormerNodeCursor {
    type Err = ();

    fn from_str(text: &str) -> Result<FormerNodeCursor, ()> {
        let (name, number) = text.split_once('/').ok_or(())?;
        Ok(FormerNodeCursor(Name::new(name).map_err(|_| ())?, number.parse().map_err(|_| ())?))
    }
}

async fn former_nodes(request: Request) -> Answer {
    let mut query = request.query()?;
    let limit = query.limit()?;
    let FormerNodeCursor(name, number) =
        cursor(&mut query)?.unwrap_or_else(|| FormerNodeCursor(Name::first(), 0));
    let cluster = query.value::<Name>("cluster")?;
    let node = query.value::<Name>("node")?;
    query.finish()?;
    let caller = request.caller()?;
    let items: Vec<FormerNode> = request.ctx.handle().read(|state| {
        let all = state.former_nodes_from(node.as_ref().map_or(&name, |node| node.max(&name)));
        all.take_while(|former| node.as_ref().is_none_or(|node| former.name == *node))
            .filter(|former| (&former.name, former.number) > (&name, number))
            .filter(|former| cluster.as_ref().is_none_or(|cluster| former.cluster == *cluster))
            .filter(|former| caller.has_for_former(state, VIEW, former))
            .take(limit + 1)
            .map(|former| FormerNode::from(&**former))
            .collect()
    });
    reply::page(items, limit, |last| format!("{}/{}", last.name, last.number))
}

async fn usage(request: Request) -> Answer {
    request.query()?.finish()?;
    // Measuring reads all blocks, so it shares the concurrency limit of queries.
    let place = request.ctx.queries().acquire(&request.caller()?.actor).await?;
    let handle = request.ctx.handle().clone();
    let measured = blocking::spawn(move || {
        let _place = place;
        sample_usage(&handle, &measure(&handle))
    });
    reply::ok(&measured.await.map_err(|error| Problem::internal(&error))?)
}

async fn delete(request: Request) -> Answer {
    let mut query = request.query()?;
    let asked = DeleteSamples {
        node: query.value("node")?,
        cluster: query.value("cluster")?,
        counter: query.value("counter")?,
        former: query.flag("former")?,
        dry_run: query.flag("dry_run")?,
    };
    query.finish()?;
    if asked.node.is_none() && asked.cluster.is_none() && asked.counter.is_none() {
        return Err(Problem::malformed("say whose samples to delete: give `node`, `cluster` or `counter`"));
    }
    let caller = request.caller()?;
    let (places, first_new) = request.referred(|state| places(state, caller, &asked)).await?;
    let mut series = Vec::new();
    let mut deleted = SamplesDeleted::default();
    for some in places.chunks(NODES_AT_ONCE) {
        request.ctx.handle().read(|state| {
            for place in some {
                let mut ids = match &asked.counter {
                    Some(counter) => state.series().of_counter_on(counter.as_str(), place),
                    None => state.series().of_node(place),
                };
                // Skip series that were created after the rights were checked. The name may now belong to another host, for which the
                // caller has no right.
                ids.retain(|id| *id < first_new);
                deleted.nodes += usize::from(!ids.is_empty() && Name::new(place).is_ok());
                deleted.former_nodes += usize::from(!ids.is_empty() && state.former_node(place).is_some());
                series.append(&mut ids);
            }
        });
        tokio::task::yield_now().await;
    }
    deleted.series = series.len();
    if let Some(last) = series.last().copied()
        && !asked.dry_run
    {
        request.submit(0, Command::DeleteSamples { series, what: asked.in_words() }).await?;
        let is_gone = |state: &State| state.series().key(last).is_none().then_some(());
        deleted.pending = request.ctx.wait_for(is_gone).await.is_none();
    }
    reply::ok(&deleted)
}

/// The nodes whose samples are meant, as their series name them, and the id of the next new series.
fn places(state: &State, caller: &Caller, asked: &DeleteSamples) -> Result<(Vec<String>, SeriesId), Problem> {
    let (mut present, mut former): (Vec<&Name>, Vec<&Arc<rscaler_model::FormerNode>>) =
        match (&asked.node, &asked.cluster) {
            (Some(node), _) => (vec![node], state.former_nodes_named(node).collect()),
            (None, Some(cluster)) => (
                state.nodes_of(cluster).collect(),
                state.former_nodes_of(cluster, Timestamp(i64::MIN)).collect(),
            ),
            (None, None) => {
                caller.need(ADMINISTER)?;
                let nodes = state.objects_of(Kind::Node).map(|(name, _)| name);
                (nodes.collect(), state.former_nodes_from(&Name::first()).collect())
            }
        };
    let is_meant = |cluster: &Name| asked.cluster.as_ref().is_none_or(|asked| asked == cluster);
    present.retain(|name| {
        state.node(name).is_some_and(|node| is_meant(&node.cluster)) && caller.sees_node(state, name)
    });
    former.retain(|former| is_meant(&former.cluster) && caller.has_for_former(state, VIEW, former));
    // If nothing matches, a name may be mistyped, or belong to others.
    let counter = asked.counter.clone().filter(|counter| !has_series(state, counter));
    let mut named = vec![(Kind::Counter, &counter)];
    if present.is_empty() && former.is_empty() {
        named.extend([(Kind::Cluster, &asked.cluster), (Kind::Node, &asked.node)]);
    }
    for (kind, name) in named.into_iter().filter_map(|(kind, name)| Some((kind, name.as_ref()?))) {
        state.object(kind, name).ok_or_else(|| missing(kind, name))?;
        if kind != Kind::Counter {
            caller.need_for(state, ADMINISTER, &ResourceRef::Object(kind, name.clone()))?;
        }
    }
    let mut places = Vec::new();
    if !asked.former {
        for node in present {
            caller.need_for(state, ADMINISTER, &ResourceRef::Object(Kind::Node, node.clone()))?;
            places.push(node.to_string());
        }
    }
    for former in former {
        if !caller.has_for_former(state, ADMINISTER, former) {
            let place = format!(" for the former host `{}` of cluster `{}`", former.name, former.cluster);
            return Err(caller.lacks(ADMINISTER, &place));
        }
        places.push(former.place());
    }
    // Series without a node: those of whole clusters, such as their recorded sizes, and those of other senders.
    if asked.node.is_none() && !asked.former {
        for (name, _) in state.objects_of(Kind::Cluster) {
            if is_meant(name)
                && caller.has_for(state, ADMINISTER, &ResourceRef::Object(Kind::Cluster, name.clone()))
            {
                places.push(scaling_place(name));
            }
        }
        places.extend(asked.cluster.is_none().then(String::new));
    }
    Ok((places, state.series().next_id()))
}

fn has_series(state: &State, counter: &Name) -> bool {
    state.series().places_of(counter.as_str()).next().is_some()
}
