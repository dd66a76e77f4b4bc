import { Button } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { Link, useParams } from "react-router";
import type { Schemas } from "../../api/client";
import { objects } from "../../api/queries";
import { useMay } from "../../api/rights";
import { scaling } from "../../api/scaling";
import { BuiltIn } from "../../components/dashboard/BuiltIn";
import { PlaceGraphs } from "../../components/graph/PlaceGraphs";
import { RangeBar } from "../../components/graph/RangeBar";
import { useView } from "../../components/graph/view";
import { HistoryButton } from "../../components/HistoryButton";
import { useFilter } from "../../components/hooks/useQueryString";
import { AddMenu } from "../../components/hosts/AddMenu";
import { HostCauses } from "../../components/hosts/HostCauses";
import { useHosts } from "../../components/hosts/useHosts";
import { useHostsAt } from "../../components/hosts/usePlace";
import { Websites } from "../../components/hosts/Websites";
import { Icon } from "../../components/Icon";
import { Empty, Head, Loaded } from "../../components/parts";
import { LastRuns } from "../../components/runs/LastRuns";
import { Tabs } from "../../components/Tabs";
import { troubleText } from "../../lib/fleet/nodes";
import { plural } from "../../lib/graphs/value";
import { fleetPath } from "../../lib/navigation/paths";
import { Following } from "./Following";
import { Releases } from "./Releases";
import { Scaling } from "./Scaling";

const CRUMBS = [{ to: "/", text: "Fleet" }];

/** One cluster: its hosts, graphs, scaling, releases and runs. */
export function ClusterPage() {
  const { name = "" } = useParams();
  const query = useQuery(objects("cluster"));
  const cluster = query.data?.find((one) => one.name === name);
  if (cluster) {
    return <One key={name} cluster={cluster} />;
  }
  return (
    <>
      <Head title={name} crumbs={CRUMBS} />
      <Loaded query={query}>
        {() => (
          <Empty title="There is no such cluster. It may have been deleted.">
            <Link to="/">All clusters</Link>
          </Empty>
        )}
      </Loaded>
    </>
  );
}

const VIEWS = {
  graphs: { title: "Graphs", Content: Graphs },
  scaling: { title: "Scaling", Content: Scaling },
  releases: { title: "Releases", Content: Releases },
  runs: { title: "Runs", Content: ({ name }: { name: string }) => <LastRuns of="cluster" name={name} /> },
};

function One({ cluster: { name, description, follow } }: { cluster: Schemas["Cluster"] }) {
  const { filter, set } = useFilter(["view"], true);
  const asked = filter["view"] ?? "";
  // People who see only some hosts of a cluster do not see its scaling and its releases.
  const seesAll = useMay("viewer", { cluster: name });
  const views = Object.entries(VIEWS).filter(([key]) => seesAll || !["scaling", "releases"].includes(key));
  const shown = views.some(([key]) => key === asked) ? (asked as keyof typeof VIEWS) : "graphs";
  const { title, Content } = VIEWS[shown];
  return (
    <>
      <Head title={name} crumbs={CRUMBS} actions={<Actions name={name} />} />
      <p className="quiet">
        <Hosts cluster={name} />
        {seesAll && <Listed cluster={name} />}
        {description && ` · ${description}`}
      </p>
      {follow && seesAll && <Following cluster={name} follow={follow} />}
      <HostCauses cluster={name} />
      <Tabs
        label="Views of the cluster"
        tabs={views.map(([key, { title }]) => ({ key, text: title }))}
        shown={shown}
        onShow={(key) => set("view", key === "graphs" ? null : key)}
      />
      <div className="stack" role="tabpanel" aria-label={title}>
        <Content name={name} />
      </div>
    </>
  );
}

function Graphs({ name }: { name: string }) {
  const { range, refresh, change } = useView();
  return (
    <>
      <Websites cluster={name} />
      <RangeBar range={range} refresh={refresh} change={change} />
      <BuiltIn name="cluster" values={{ cluster: name }} />
      <PlaceGraphs cluster={name} />
    </>
  );
}

function Hosts({ cluster }: { cluster: string }) {
  const hosts = useHosts(useHostsAt({ cluster }));
  const trouble = troubleText(hosts);
  return (
    <Link className="link" to={fleetPath({ cluster })}>
      {plural(hosts.length, "host")}
      {trouble && `: ${trouble}`}
    </Link>
  );
}

function Listed({ cluster }: { cluster: string }) {
  const { hosts, actual = 0 } = useQuery(scaling(cluster)).data ?? {};
  return (
    hosts && (
      <>
        {" · "}
        <Link className="link" to="?view=scaling">
          {Math.max(actual, hosts.filter((host) => host.in_balancer).length)} in the load balancer
        </Link>
      </>
    )
  );
}

function Actions({ name }: { name: string }) {
  const mayRun = useMay("operator", { cluster: name });
  const mayConfigure = useMay("admin", { cluster: name });
  return (
    <>
      {mayRun && (
        <Button
          component={Link}
          to={`/run?cluster=${encodeURIComponent(name)}`}
          leftSection={<Icon name="run" size={14} />}
        >
          Run on {name}
        </Button>
      )}
      <AddMenu cluster={name} />
      <HistoryButton kind="cluster" name={name} />
      {mayConfigure && (
        <Button component={Link} to={`/admin/clusters/${encodeURIComponent(name)}`}>
          Edit
        </Button>
      )}
    </>
  );
}
