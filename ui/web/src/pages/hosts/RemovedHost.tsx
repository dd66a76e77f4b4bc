import { queryOptions, useInfiniteQuery, useQuery } from "@tanstack/react-query";
import { Link, Navigate } from "react-router";
import { all, type Schemas } from "../../api/client";
import { hostHistory } from "../../api/history";
import { useMay } from "../../api/rights";
import { PlaceGraphs } from "../../components/graph/PlaceGraphs";
import { RangeBar } from "../../components/graph/RangeBar";
import { useView } from "../../components/graph/view";
import { HistoryButton } from "../../components/HistoryButton";
import { HostGraphs } from "../../components/hosts/HostGraphs";
import { Badge, Empty, Head, Loaded, When } from "../../components/parts";
import { absolute, searchOf } from "../../lib/graphs/range";
import { clusterPath } from "../../lib/navigation/paths";
import { History } from "./History";

export const CRUMBS = [{ to: "/", text: "Fleet" }];

const HOUR = 3_600_000;
export const CHANGES_SHOWN = 50;

/** The hosts of this name that were removed, and still have samples. */
export function formerHosts(name: string) {
  return queryOptions({
    queryKey: ["node", "list", "former", name],
    queryFn: () => all<Schemas["FormerNode"]>("/api/v1/former-nodes", { node: name }),
  });
}

/** The page of a name that no host has. A host that was removed keeps its samples and its runs for some time. */
export function RemovedHost({ name }: { name: string }) {
  const query = useQuery(formerHosts(name));
  const last = query.data?.toSorted((a, b) => b.number - a.number)[0];
  // The name may be that of somebody else's host, and a refusal would enter the audit trail.
  const seesAll = useMay("viewer");
  const history = useInfiniteQuery({ ...hostHistory(name, CHANGES_SHOWN), enabled: seesAll, refetchInterval: false });
  const hasHistory = Boolean(history.data?.length);
  const isKnown = Boolean(last) || hasHistory;
  return (
    <>
      <Head title={name} crumbs={CRUMBS} actions={isKnown && <HistoryButton kind="node" name={name} />}>
        {isKnown && <Badge state="removed" />}
      </Head>
      <Loaded query={query}>
        {() =>
          last ? (
            <Past host={last} />
          ) : hasHistory ? (
            <>
              <p className="prose">No samples of this host are kept.</p>
              <History node={name} limit={CHANGES_SHOWN} />
            </>
          ) : history.isLoading ? null : (
            <Empty title="There is no such host, and no samples of it are kept.">
              <Link to="/">All hosts</Link>
            </Empty>
          )
        }
      </Loaded>
    </>
  );
}

function Past({ host: { name, cluster, joined, left } }: { host: Schemas["FormerNode"] }) {
  const view = useView();
  if (!view.params.has("from")) {
    // At the moment of the removal its series have ended, and the numbers would be empty.
    const end = Date.parse(left) - 1000;
    return <Navigate replace to={`?${searchOf(absolute(Math.max(Date.parse(joined), end - HOUR), end))}`} />;
  }
  return (
    <>
      <p className="prose">
        This host was in the cluster <Link to={clusterPath(cluster)}>{cluster}</Link> from{" "}
        <When at={joined} as="moment" /> until <When at={left} as="moment" />. Its samples are still kept.
      </p>
      <div className="stack">
        <RangeBar range={view.range} refresh={view.refresh} change={view.change} />
        <HostGraphs node={name} cluster={cluster} view={view} />
        <PlaceGraphs cluster={cluster} node={name} />
      </div>
      <History node={name} limit={CHANGES_SHOWN} />
    </>
  );
}
