import { Button } from "@mantine/core";
import { keepPreviousData, useMutation, useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { Link, useSearchParams } from "react-router";
import type { Schemas } from "../../api/client";
import { labelValues, lastReading } from "../../api/promql";
import { objects, oneNode } from "../../api/queries";
import { useMay } from "../../api/rights";
import { acceptSuggestions, suggestions } from "../../api/suggestions";
import type { BuiltInName } from "../../lib/dashboards/paths";
import { JVM_HEAP } from "../../lib/dashboards/paths";
import { isReadOn } from "../../lib/fleet/fleet";
import { type LastReading, USAGES } from "../../lib/fleet/lastReading";
import { absolute, isRelative, type Range, resolve } from "../../lib/graphs/range";
import { quoted } from "../../lib/promql/quote";
import { ADD_HOSTS } from "../../lib/setup/paths";
import { Empty, Loaded, Trouble, Wait, When } from "../parts";

/** What a built-in dashboard is about. */
export type Subject = Partial<Record<"node" | "cluster" | "jvm", string | undefined>>;

/** Where the metrics of a built-in dashboard come from. */
interface Source {
  suggestion: string;
  what: string;
  how: ReactNode;
  /** Selects one metric that stands for all. An exporter may bring it, too. */
  metric: string;
  collects: (counter: Schemas["Counter"]) => boolean;
}

const LINUX: Source = {
  suggestion: "linux",
  what: "CPU, memory, disk and network",
  how: "A counter of type linux reads them over SSH. Nothing is installed on the hosts.",
  metric: '"node_memory_MemTotal_bytes"',
  collects: ({ type }) => type === "linux",
};

const SOURCES: Record<BuiltInName, Source> = {
  host: LINUX,
  cluster: LINUX,
  jvm: {
    suggestion: "jvm",
    what: "Heap, garbage collection and threads",
    how: "A counter of type jvm reads them over JMX. Nothing is installed in the JVM.",
    metric: JVM_HEAP,
    collects: ({ name, type }) => type === "jvm" || name === "jvm-heap-used",
  },
  "control-plane": {
    suggestion: "peers",
    what: "The metrics of the peers",
    how: "With a counter of type peers, each peer stores its own.",
    metric: '"rscaler_peers_alive"',
    collects: ({ type }) => type === "peers",
  },
};

export function useClusterOf({ cluster, node }: Subject): string | undefined {
  const found = useQuery({ ...oneNode(node ?? ""), enabled: Boolean(node) && !cluster }).data;
  return cluster ?? found?.cluster;
}

interface Props {
  name: BuiltInName;
  subject: Subject;
  range: Range;
  children: ReactNode;
}

/** Shows a built-in dashboard as soon as there are readings for it. Until then it says what is missing. */
export function Collected({ name, subject, range, children }: Props) {
  const source = SOURCES[name];
  const counters = useQuery(objects("counter"));
  const cluster = useClusterOf(subject);
  const counter = counters.data?.find((one) => source.collects(one) && (!cluster || isReadOn(one, cluster)));
  const matchers = Object.entries(subject).flatMap(([label, value]) => (value ? `${label}=${quoted(value)}` : []));
  const probe = useQuery({
    ...labelValues("__name__", { match: `{${[source.metric, ...matchers].join(", ")}}`, range }),
    placeholderData: keepPreviousData,
    refetchInterval: ({ state }) => (state.data?.length || !isRelative(range) ? false : counter ? 2000 : 30_000),
  });
  const node = name === "host" && probe.data?.length === 0 ? subject.node : undefined;
  const last = useQuery({ ...lastReading(node ?? ""), enabled: Boolean(node) });
  const seesPeers = useMay("viewer");
  if (name === "control-plane" && !seesPeers) {
    return <Empty title="Your role is limited to some hosts, so you can't see the metrics of the peers." />;
  }
  if (node && last.isPending) {
    return <Wait lines={2} />;
  }
  if (node && last.data && last.data.at < resolve(range, Date.now()).from) {
    return <Silent last={last.data} />;
  }
  if (!probe.data?.length) {
    const why = counter ? (
      <Awaited source={source} counter={counter.name} range={range} />
    ) : (
      <Offer source={source} cluster={cluster} />
    );
    return (
      <Loaded query={probe} lines={2}>
        {() => (
          <Loaded query={counters} lines={2}>
            {() => why}
          </Loaded>
        )}
      </Loaded>
    );
  }
  return children;
}

const HOUR_MS = 3_600_000;

/** A host whose readings ended before the range. */
function Silent({ last: { at, percents } }: { last: LastReading }) {
  const [params] = useSearchParams();
  const hour = new URLSearchParams({ ...Object.fromEntries(params), ...absolute(at - HOUR_MS, at) });
  const used = USAGES.flatMap(({ title }, usage) => {
    const percent = percents[usage];
    return percent === undefined ? [] : `${title} ${Math.round(percent)} %`;
  });
  return (
    <div className="card pad row">
      <p>
        The last reading was <When at={at} />, at <When at={at} as="moment" />.{" "}
        <em className="quiet">{used.join(" · ")}</em>
      </p>
      <Button ml="auto" component={Link} to={`?${hour}`}>
        Show its last hour
      </Button>
    </div>
  );
}

function Awaited({ source, counter, range }: { source: Source; counter: string; range: Range }) {
  return (
    <Empty title={isRelative(range) ? "Waiting for readings." : `${source.what} have no readings in this time range.`}>
      {isRelative(range) && `The graphs appear with the next reading of the counter ${counter}. `}
      {source.suggestion !== "peers" && (
        <>
          If there are none, <Link to="/outputs?failing=true">Last readings</Link> shows why.
        </>
      )}
    </Empty>
  );
}

function Offer({ source, cluster: given }: { source: Source; cluster: string | undefined }) {
  const isOfPeers = source.suggestion === "peers";
  const clusters = useQuery(objects("cluster")).data;
  const isOfJvms = source.suggestion === "jvm";
  const hosts = useQuery({ ...objects("node"), enabled: isOfJvms && !given }).data;
  const first = isOfJvms ? hosts?.find(({ jvms }) => jvms?.length)?.cluster : clusters?.[0]?.name;
  const cluster = isOfPeers ? "" : (given ?? first);
  const mayCollect = useMay("admin", cluster ? { cluster } : "everywhere");
  const offered = useQuery({ ...suggestions(cluster ?? ""), enabled: mayCollect && cluster !== undefined }).data;
  const collect = useMutation({ mutationFn: () => acceptSuggestions(cluster ?? "", [source.suggestion]) });
  const lacking = offered?.find(({ id, present }) => id === source.suggestion && !present);
  const isOnAll = (lacking?.documents as Schemas["Counter"][] | undefined)?.some((one) => one.clusters?.includes("*"));
  const where = isOnAll && clusters?.length !== 1 ? "all clusters" : !given && cluster;
  return (
    <div className="card pad row">
      <p>
        {source.what} are not collected yet.{" "}
        <span className="quiet">
          {source.how} {isOfJvms && hosts && !cluster && "First, a host has to name its JVMs."}{" "}
          {!mayCollect && "An admin can add that."}
        </span>
      </p>
      {lacking && (
        <Button ml="auto" variant="filled" loading={collect.isPending} onClick={() => collect.mutate()}>
          Collect them{!isOfPeers && where && ` on ${where}`}
        </Button>
      )}
      {!isOfPeers && clusters?.length === 0 && mayCollect && (
        <Button ml="auto" component={Link} to={ADD_HOSTS}>
          Add hosts first
        </Button>
      )}
      <Trouble error={collect.error} />
    </div>
  );
}
