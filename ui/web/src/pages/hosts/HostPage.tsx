import { useQuery } from "@tanstack/react-query";
import { Fragment, type ReactNode, useState } from "react";
import { Link, Navigate, useParams, useSearchParams } from "react-router";
import { alerts } from "../../api/alerts";
import type { Schemas } from "../../api/client";
import { checks, nodeState, oneNode, triggerStates } from "../../api/queries";
import { useMay } from "../../api/rights";
import { ALERTS_SHOWN, AlertTable } from "../../components/alerts/AlertTable";
import { RecentIncidents } from "../../components/alerts/RecentIncidents";
import { Fold } from "../../components/form/Fold";
import { PlaceGraphs } from "../../components/graph/PlaceGraphs";
import { RangeBar } from "../../components/graph/RangeBar";
import { useView } from "../../components/graph/view";
import { CheckList } from "../../components/hosts/CheckList";
import { HostCauses } from "../../components/hosts/HostCauses";
import { HostGraphs } from "../../components/hosts/HostGraphs";
import { AbsenceBadges } from "../../components/hosts/Service";
import { SilentJvms } from "../../components/hosts/SilentJvms";
import { Tested } from "../../components/hosts/Tested";
import { ActiveWindows } from "../../components/mutes/ActiveWindows";
import { Muted } from "../../components/mutes/Muted";
import { useWindows } from "../../components/mutes/useWindows";
import { Badge, Head, Loaded, Section } from "../../components/parts";
import { SessionTable } from "../../components/runs/SessionTable";
import { hostsOf, standText } from "../../lib/fleet/nodes";
import { plural } from "../../lib/graphs/value";
import { incidentPath } from "../../lib/navigation/paths";
import { inPageWords } from "../../lib/plane/commands";
import { type Alert, pageOf } from "../../lib/triggers/alerts";
import { covering } from "../../lib/triggers/maintenance";
import { FindServices } from "../setup/FindServices";
import { Actions } from "./Actions";
import { Facts } from "./Facts";
import { Health } from "./Health";
import { History } from "./History";
import "./HostPage.css";
import { ReadNow } from "./ReadNow";
import { CRUMBS, RemovedHost } from "./RemovedHost";
import { Services } from "./Services";

/** So many entries of the history are listed below the graphs, and so many if the address asks for it. */
const CHANGES_SHOWN = 8;
const CHANGES_ASKED = 50;
/** Earlier addresses of the history. */
const MOVED = ["runs", "tasks"];

/** One host: what is wrong with it, who uses it up, what runs on it, and what was done there. */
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

function One({ node }: { node: Schemas["Node"] }) {
  const { name, cluster } = node;
  const view = useView();
  const stand = useQuery(nodeState(name)).data ?? undefined;
  const states = useQuery(triggerStates).data;
  const failing = useQuery(checks({ node: name, failing: "true" })).data;
  const readings = useQuery(checks({ node: name }));
  const worst = states && hostsOf([node], stand && [stand], states, failing)[0]?.health.states[0];
  const own = useQuery(alerts({ selector: `node=${name}` }, ALERTS_SHOWN)).data;
  const windows = covering(useWindows(), cluster, [node]);
  const seesTriggers = useMay("viewer", { cluster });
  const [tests, setTests] = useState(0);
  const [looks, setLooks] = useState(0);
  // Only a test tells a new host from one whose key has changed, and brings the key to trust.
  const isUntrusted = useMay("operator", { node: name }) && stand?.failure?.code === "host-key";
  // The part that the address names stands first, and open.
  const named = view.params.get("view");
  const asked = named && MOVED.includes(named) ? "history" : named;
  if (asked === "configuration") {
    return <Navigate replace to={`/admin/nodes/${encodeURIComponent(name)}`} />;
  }
  const rare = (key: string, title: string, content: ReactNode) =>
    key === asked ? <Section title={title}>{content}</Section> : <Fold title={title}>{content}</Fold>;
  const parts = Object.entries({
    jvms: <Services node={node} readings={readings.data ?? []} range={view.range} />,
    incidents: <RecentIncidents node={name} />,
    mutes: <ActiveWindows windows={windows} scope={{ field: "node", value: name }} />,
    history: <History node={name} limit={asked === "history" ? CHANGES_ASKED : CHANGES_SHOWN} />,
    health: (
      <Section title="Health">
        <Health node={node} stand={stand} seesTriggers={seesTriggers} />
      </Section>
    ),
    alerts: own && own.items.length > 0 && rare("alerts", "Alerts", <AlertTable list={own} by="trigger" />),
    outputs: rare(
      "outputs",
      "Last readings",
      <>
        <ReadNow name={name} />
        <Loaded query={readings}>{(all) => <CheckList items={all} />}</Loaded>
      </>,
    ),
    sessions: rare("sessions", "Sessions", <SessionTable node={name} />),
  });
  const actions = (
    <Actions node={node} stand={stand} onTest={() => setTests(tests + 1)} onLook={() => setLooks(looks + 1)} />
  );
  return (
    <>
      <div className="host-top">
        <Head title={name} crumbs={CRUMBS} actions={actions}>
          {stand && worst && (seesTriggers || worst !== "ok") && (
            <Badge state={worst} text={stand.failure?.code === "host-key" ? "key not trusted" : undefined} />
          )}
          <AbsenceBadges absences={stand?.out_of_service} />
          {windows[0] && <Muted by={windows[0]} />}
        </Head>
        <div className="row">
          <Facts node={node} stand={stand} view={view} />
          <RangeBar range={view.range} refresh={view.refresh} change={view.change} />
        </div>
        <Wrong alerts={own?.items ?? []} stand={stand} />
      </div>
      {!isUntrusted && <HostCauses cluster={cluster} node={name} />}
      {stand?.state !== "unreachable" && <SilentJvms node={name} />}
      {(isUntrusted || tests > 0) && <Tested key={tests} node={name} />}
      {looks > 0 && <FindServices key={`look ${looks}`} cluster={cluster} nodes={[node]} />}
      {parts.find(([key]) => key === asked)?.[1]}
      <HostGraphs node={name} cluster={cluster} view={view} />
      <PlaceGraphs cluster={cluster} node={name} />
      {parts.map(([key, part]) => key !== asked && <Fragment key={key}>{part}</Fragment>)}
    </>
  );
}

/** The worst alert and the counters that fail, in one line, so that the graphs keep their place. */
function Wrong({ alerts: [first, ...others], stand }: { alerts: Alert[]; stand: Schemas["NodeState"] | undefined }) {
  const [params] = useSearchParams();
  const partPath = (view: string) => `?${new URLSearchParams({ ...Object.fromEntries(params), view })}`;
  const isFailing = stand?.state === "failing";
  return (
    (first || isFailing) && (
      <p className="row nowrap">
        {first && (
          <Link
            className="link cut"
            to={typeof first.incident === "number" ? incidentPath(first.incident) : pageOf(first)}
          >
            {first.trigger}: {inPageWords(first.summary ?? "")}
          </Link>
        )}
        {others.length > 0 && (
          <Link className="link cut" to={partPath("alerts")}>
            and {plural(others.length, "more alert")}
          </Link>
        )}
        {isFailing && (
          <Link className="link cut" to={partPath("outputs")}>
            {standText(stand)}
          </Link>
        )}
      </p>
    )
  );
}
