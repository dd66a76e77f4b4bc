import { Button } from "@mantine/core";
import { useInfiniteQuery, useQuery } from "@tanstack/react-query";
import { lazy, Suspense } from "react";
import { Link, Navigate } from "react-router";
import { events, objects } from "../../api/queries";
import { useHasOnlyJobs, useMay } from "../../api/rights";
import { terminalSessions } from "../../api/terminalSessions";
import { Feed } from "../../components/Feed";
import { Icon } from "../../components/Icon";
import { Head, Loaded, Section, Trouble, Wait } from "../../components/parts";
import { notable } from "../../lib/home/feed";
import { isNews, withoutRepeats } from "../../lib/plane/events";
import { Clusters } from "./Clusters";
import { Concerns } from "./Concerns";
import { Plane } from "./Plane";
import { Running } from "./Running";

const Welcome = lazy(() => import("../setup/Welcome"));

/** Who has grants only for jobs sees no clusters, and begins at the jobs. */
export function Home() {
  return useHasOnlyJobs() ? <Navigate replace to="/jobs" /> : <Overview />;
}

/** What needs attention, then the state of all clusters, and the last events. */
function Overview() {
  const clusters = useQuery(objects("cluster"));
  const nodes = useQuery(objects("node"));
  const feed = useQuery(events({}, 200));
  const terminals = new Set(useInfiniteQuery(terminalSessions()).data?.map(({ id }) => id));
  const mayRun = useMay("operator", "somewhere");
  const mayAdd = useMay("admin");
  const failed = [clusters, nodes].find(({ isError }) => isError);
  if (failed) {
    return <Trouble error={failed.error} again={() => void failed.refetch()} />;
  }
  if (!clusters.data || !nodes.data) {
    return (
      <>
        <Head title="Home" />
        <Wait lines={6} />
      </>
    );
  }
  const isEmpty = mayAdd && nodes.data.length === 0;
  return (
    <>
      <Head title="Home" actions={mayRun && nodes.data.length > 0 && <RunCommand />} />
      <Concerns clusters={clusters.data.length} nodes={nodes.data.length} />
      {isEmpty && (
        <Suspense fallback={<Wait lines={4} />}>
          <Welcome />
        </Suspense>
      )}
      {(!isEmpty || clusters.data.length > 0) && <Clusters clusters={clusters.data} nodes={nodes.data} />}
      <Running />
      <Section
        title="Recent activity"
        more={
          <Link className="more" to="/events">
            Audit log
          </Link>
        }
      >
        <Loaded query={feed} lines={8}>
          {({ items }) =>
            items.some(isNews) && notable(items).length === 0 ? (
              <p className="quiet">Recent events were only routine, such as runs that succeeded.</p>
            ) : (
              <Feed items={withoutRepeats(notable(items).filter((one) => !terminals.has(one.run ?? 0))).slice(0, 14)} />
            )
          }
        </Loaded>
      </Section>
      <Plane />
    </>
  );
}

function RunCommand() {
  return (
    <Button component={Link} to="/run" leftSection={<Icon name="run" size={14} />}>
      Run a command
    </Button>
  );
}
