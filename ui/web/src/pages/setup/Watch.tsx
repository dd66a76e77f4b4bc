import { Button } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { Link, Navigate } from "react-router";
import { objects } from "../../api/queries";
import { useMay } from "../../api/rights";
import { BuiltIn } from "../../components/dashboard/BuiltIn";
import { RangeBar } from "../../components/graph/RangeBar";
import { useView } from "../../components/graph/view";
import { HostCauses } from "../../components/hosts/HostCauses";
import { useHostsAt } from "../../components/hosts/usePlace";
import { Head, Loaded } from "../../components/parts";
import { searchOf } from "../../lib/graphs/range";
import { clusterPath } from "../../lib/navigation/paths";
import { addHostsPath } from "../../lib/setup/paths";
import { OfferSearch } from "./FindServices";
import { Steps } from "./Steps";
import { Suggested } from "./Suggested";

/** The first graphs of new hosts, their services, and the triggers that most clusters want. */
export function Watch() {
  const { params, range, refresh, change } = useView();
  const [cluster, node] = [params.get("cluster") ?? "", params.get("node")];
  const clusters = useQuery({ ...objects("cluster"), staleTime: 0 });
  const may = useMay("admin", { cluster });
  const hosts = useHostsAt({ cluster, node }) ?? [];
  if (!clusters.isFetching && clusters.data?.every(({ name }) => name !== cluster)) {
    return <Navigate to="/" replace />;
  }
  const actions = (
    <>
      {may && (
        <Button component={Link} to={addHostsPath(cluster)}>
          Add more hosts
        </Button>
      )}
      <Button
        component={Link}
        to={{ pathname: node ? `/hosts/${encodeURIComponent(node)}` : clusterPath(cluster), search: searchOf(range) }}
      >
        Open the {node ? "host" : "cluster"}
      </Button>
    </>
  );
  return (
    <>
      <Head title={`Watch ${node ?? `cluster ${cluster}`}`} crumbs={[{ to: "/", text: "Fleet" }]} actions={actions} />
      <Steps at={2} />
      <Loaded query={clusters}>
        {() => (
          <>
            <HostCauses cluster={cluster} node={node} />
            {may && (
              <>
                <Suggested key={cluster} cluster={cluster} />
                <OfferSearch key={`search ${cluster} ${node}`} cluster={cluster} nodes={hosts} />
              </>
            )}
            <div className="row wide">
              <RangeBar range={range} refresh={refresh} change={change} />
              <span className="quiet small">CPU and network appear with a host's second reading.</span>
            </div>
            {node ? (
              <BuiltIn name="host" values={{ node, cluster }} />
            ) : (
              <BuiltIn name="cluster" values={{ cluster }} />
            )}
          </>
        )}
      </Loaded>
    </>
  );
}
