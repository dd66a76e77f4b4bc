import { Button } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { lazy, Suspense } from "react";
import { Link, Navigate } from "react-router";
import { objects } from "../../api/queries";
import { useHasOnlyJobs, useMay } from "../../api/rights";
import { useFilter } from "../../components/hooks/useQueryString";
import { AddJvmButton } from "../../components/hosts/AddJvmButton";
import { Icon } from "../../components/Icon";
import { Empty, Head, Trouble, Wait } from "../../components/parts";
import { SET_UP_SCALING } from "../../lib/navigation/paths";
import { needToChange } from "../../lib/plane/rights";
import { addHostsPath } from "../../lib/setup/paths";
import { Concerns } from "./Concerns";
import { Day } from "./Day";
import { Hosts } from "./Hosts";
import { Plane } from "./Plane";
import { Running } from "./Running";

const Welcome = lazy(() => import("../setup/Welcome"));

/** People who have grants only for jobs see no clusters, and begin at the jobs. */
export function Fleet() {
  return useHasOnlyJobs() ? <Navigate replace to="/jobs" /> : <Overview />;
}

/** What needs attention, what has happened, and all hosts. */
function Overview() {
  const clusters = useQuery(objects("cluster"));
  const nodes = useQuery(objects("node"));
  const { cluster, columns } = useFilter(["cluster", "columns"]).filter;
  const isAdmin = useMay("admin");
  const mayAdd = useMay(...needToChange("node"));
  const failed = [clusters, nodes].find(({ isError }) => isError);
  if (failed) {
    return <Trouble error={failed.error} again={() => void failed.refetch()} />;
  }
  if (!clusters.data || !nodes.data) {
    return (
      <>
        <Head title="Fleet" />
        <Wait lines={6} />
      </>
    );
  }
  const hasHosts = nodes.data.length > 0;
  const isWelcomed = isAdmin && !hasHosts;
  const actions = (
    <>
      {isAdmin && clusters.data.length > 0 && (
        <Button component={Link} to={SET_UP_SCALING + (cluster ? `?cluster=${encodeURIComponent(cluster)}` : "")}>
          Set up scaling
        </Button>
      )}
      {hasHosts && <AddJvmButton cluster={cluster} />}
      {mayAdd && !isWelcomed && <AddHosts to={isAdmin ? addHostsPath(cluster) : "/admin/nodes/+new"} />}
    </>
  );
  return (
    <>
      <Head title="Fleet" actions={actions} />
      <Concerns clusters={clusters.data.length} nodes={nodes.data.length} isBrief={Boolean(columns)} />
      {isWelcomed && (
        <Suspense fallback={<Wait lines={4} />}>
          <Welcome />
        </Suspense>
      )}
      {hasHosts && !columns && <Day />}
      {clusters.data.length > 0 && <Hosts clusters={clusters.data} nodes={nodes.data} />}
      {clusters.data.length === 0 && !isAdmin && <Empty title="No hosts yet.">An admin can add some.</Empty>}
      <Running />
      <Plane />
    </>
  );
}

function AddHosts({ to }: { to: string }) {
  return (
    <Button component={Link} to={to} leftSection={<Icon name="plus" size={14} />}>
      Add hosts
    </Button>
  );
}
