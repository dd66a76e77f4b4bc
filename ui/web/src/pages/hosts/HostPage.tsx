import { Button } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { Link, useParams } from "react-router";
import { alerts } from "../../api/alerts";
import type { Schemas } from "../../api/client";
import { checks, nodeState, oneNode, triggerStates } from "../../api/queries";
import { useMay } from "../../api/rights";
import { ALERTS_SHOWN, AlertTable } from "../../components/alerts/AlertTable";
import { HistoryButton } from "../../components/HistoryButton";
import { useFilter } from "../../components/hooks/useQueryString";
import { AddJvmButton } from "../../components/hosts/AddJvmButton";
import { HostCauses } from "../../components/hosts/HostCauses";
import { AbsenceBadges } from "../../components/hosts/Service";
import { SilentJvms } from "../../components/hosts/SilentJvms";
import { Tested } from "../../components/hosts/Tested";
import { Icon } from "../../components/Icon";
import { ActiveWindows } from "../../components/mutes/ActiveWindows";
import { Mute } from "../../components/mutes/Mute";
import { Muted } from "../../components/mutes/Muted";
import { useWindows } from "../../components/mutes/useWindows";
import { Badge, Head, Loaded, Section } from "../../components/parts";
import { Tabs } from "../../components/Tabs";
import { hostsOf } from "../../lib/fleet/nodes";
import { terminalPath } from "../../lib/navigation/paths";
import { covering } from "../../lib/triggers/maintenance";
import { Configuration } from "./Configuration";
import { Cordon } from "./Cordon";
import { Health } from "./Health";
import { Graphs, Jvms, LastReadings, RunsHere, SessionsHere } from "./lists";
import { CRUMBS, RemovedHost } from "./RemovedHost";

/** One host: its health, graphs, runs, JVMs, outputs and configuration. */
export function HostPage() {
  const { name = "" } = useParams();
  const query = useQuery(oneNode(name));
  if (query.data) {
    return <One key={name} node={query.data} />;
  }
  if (query.data === null) {
    return <RemovedHost name={name} />;
  }
  return (
    <>
      <Head title={name} crumbs={CRUMBS} />
      <Loaded query={query}>{() => null}</Loaded>
    </>
  );
}

const VIEWS = {
  graphs: { title: "Graphs", Content: Graphs },
  runs: { title: "Runs", Content: RunsHere },
  sessions: { title: "Sessions", Content: SessionsHere },
  jvms: { title: "JVMs", Content: Jvms },
  outputs: { title: "Last readings", Content: LastReadings },
  configuration: { title: "Configuration", Content: Configuration },
};

function One({ node }: { node: Schemas["Node"] }) {
  const { filter, set } = useFilter(["view"], true);
  const asked = filter["view"] ?? "";
  const shown = Object.hasOwn(VIEWS, asked) ? (asked as keyof typeof VIEWS) : "graphs";
  const stand = useQuery(nodeState(node.name)).data ?? undefined;
  const states = useQuery(triggerStates).data;
  const failing = useQuery(checks({ node: node.name, failing: "true" })).data;
  const worst = states && hostsOf([node], stand && [stand], states, failing)[0]?.health.states[0];
  const own = useQuery(alerts({ selector: `node=${node.name}` }, ALERTS_SHOWN)).data;
  const windows = covering(useWindows(), node.cluster, [node]);
  const seesTriggers = useMay("viewer", { cluster: node.cluster });
  const [tests, setTests] = useState(0);
  // Only a test tells a new host from one whose key has changed, and brings the key to trust.
  const isUntrusted = useMay("operator", { node: node.name }) && stand?.failure?.code === "host-key";
  const { title, Content } = VIEWS[shown];
  return (
    <>
      <Head title={node.name} crumbs={CRUMBS} actions={<Actions node={node} onTest={() => setTests(tests + 1)} />}>
        {stand && worst && (seesTriggers || worst !== "ok") && (
          <Badge state={worst} text={stand.failure?.code === "host-key" ? "key not trusted" : undefined} />
        )}
        <AbsenceBadges absences={stand?.out_of_service} />
        {windows[0] && <Muted by={windows[0]} />}
      </Head>
      <Health node={node} stand={stand} seesTriggers={seesTriggers} />
      {own && own.items.length > 0 && (
        <Section title="Alerts">
          <AlertTable list={own} by="trigger" />
        </Section>
      )}
      <ActiveWindows windows={windows} scope={{ field: "node", value: node.name }} />
      {!isUntrusted && <HostCauses cluster={node.cluster} node={node.name} />}
      {stand?.state !== "unreachable" && <SilentJvms node={node.name} />}
      {(isUntrusted || tests > 0) && <Tested key={tests} node={node.name} />}
      <Tabs
        label="Views of the host"
        tabs={Object.entries(VIEWS).map(([key, { title }]) => ({ key, text: title }))}
        shown={shown}
        onShow={(key) => set("view", key === "graphs" ? null : key)}
      />
      <div className="stack" role="tabpanel" aria-label={title}>
        <Content node={node} />
      </div>
    </>
  );
}

function Actions({
  node: { name, ssh_profile: profile, jvms = [] },
  onTest,
}: {
  node: Schemas["Node"];
  onTest: () => void;
}) {
  const mayOpen = useMay("terminals", { node: name });
  const mayRun = useMay("operator", { node: name });
  const mayConfigure = useMay("admin", { node: name });
  const stand = useQuery(nodeState(name)).data;
  return (
    <>
      {mayOpen && profile && (
        <Button component={Link} to={terminalPath(name)} leftSection={<Icon name="terminal" size={14} />}>
          Terminal
        </Button>
      )}
      {mayRun && (
        <Button
          component={Link}
          to={`/run?node=${encodeURIComponent(name)}`}
          leftSection={<Icon name="run" size={14} />}
        >
          Run on {name}
        </Button>
      )}
      {mayRun && <Mute scope={{ field: "node", value: name }} />}
      {mayRun && stand && <Cordon stand={stand} />}
      {mayRun && (profile || jvms.length > 0) && <Button onClick={onTest}>Test connection</Button>}
      <AddJvmButton node={name} />
      <HistoryButton kind="node" name={name} />
      {mayConfigure && (
        <Button component={Link} to={`/admin/nodes/${encodeURIComponent(name)}`}>
          Edit
        </Button>
      )}
    </>
  );
}
