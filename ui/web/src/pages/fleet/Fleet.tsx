import { useQuery } from "@tanstack/react-query";
import { lazy, Suspense } from "react";
import { Link, Navigate } from "react-router";
import { objects } from "../../api/queries";
import { useHasOnlyJobs, useMay } from "../../api/rights";
import { useFilter } from "../../components/hooks/useQueryString";
import { AddMenu } from "../../components/hosts/AddMenu";
import { Empty, Head, NotLoaded, Wait } from "../../components/parts";
import { addJvmPath } from "../../lib/setup/paths";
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
  if (!clusters.data || !nodes.data) {
    return (
      <>
        <Head title="Fleet" />
        <NotLoaded query={[clusters, nodes].find(({ isError }) => isError)} lines={6} />
      </>
    );
  }
  const hasHosts = nodes.data.length > 0;
  const hasJvms = nodes.data.some(({ jvms }) => jvms?.length);
  return (
    <>
      <Head title="Fleet" actions={<AddMenu cluster={cluster} />} />
      <Concerns clusters={clusters.data.length} nodes={nodes.data.length} isBrief={Boolean(columns)} />
      {hasHosts
        ? !columns && <Day />
        : isAdmin && (
            <Suspense fallback={<Wait lines={4} />}>
              <Welcome />
            </Suspense>
          )}
      {clusters.data.length > 0 ? (
        <Hosts clusters={clusters.data} nodes={nodes.data} />
      ) : (
        !isAdmin && <Empty title="No hosts yet.">An admin can add some.</Empty>
      )}
      {isAdmin && hasHosts && !hasJvms && (
        <p className="quiet small">
          No JVM is watched.{" "}
          <Link className="link" to={addJvmPath({ cluster })}>
            Add a JVM
          </Link>
        </p>
      )}
      <Running />
      <Plane />
    </>
  );
}
