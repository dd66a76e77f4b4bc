import { Button } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { Link, Navigate, useParams } from "react-router";
import { alerts } from "../../api/alerts";
import { muteWindows } from "../../api/mutes";
import { objects, triggerState } from "../../api/queries";
import { useMay } from "../../api/rights";
import { useNow } from "../../app/prefs";
import { AcknowledgedBadge } from "../../components/AcknowledgedBadge";
import { ALERTS_SHOWN, AlertTable } from "../../components/alerts/AlertTable";
import { RecentIncidents } from "../../components/alerts/RecentIncidents";
import { RangeBar } from "../../components/graph/RangeBar";
import { useView } from "../../components/graph/view";
import { HistoryButton } from "../../components/HistoryButton";
import { useUnseenTriggers } from "../../components/hooks/useUnseenTriggers";
import { HostCauses } from "../../components/hosts/HostCauses";
import { ActiveWindows } from "../../components/mutes/ActiveWindows";
import { Mute } from "../../components/mutes/Mute";
import { Muted } from "../../components/mutes/Muted";
import { useWindows } from "../../components/mutes/useWindows";
import { Badge, Empty, Head, Loaded, Section, Trouble, When, Words } from "../../components/parts";
import { LastRuns } from "../../components/runs/LastRuns";
import { absolute, refreshOf } from "../../lib/graphs/range";
import { listText } from "../../lib/graphs/value";
import { repairsOf } from "../../lib/jobs/jobs";
import { ALERTS } from "../../lib/navigation/paths";
import { placesOfTrigger } from "../../lib/plane/rights";
import { isBuiltIn } from "../../lib/triggers/alerts";
import { clustersText, onlyCluster } from "../../lib/triggers/clusters";
import { coveringTrigger, mutesAll } from "../../lib/triggers/maintenance";
import { mishapsOf, subjectsOf, type Trigger } from "../../lib/triggers/triggers";
import { Acknowledge } from "./Acknowledge";
import { Execute } from "./Execute";
import { Mishaps } from "./Mishaps";
import { Condition, Rule } from "./Rule";
import { Test } from "./Test";
import { START, TriggerGraph } from "./TriggerGraph";

const CRUMBS = [{ to: "/triggers", text: "Triggers" }];

export function TriggerPage() {
  const { name = "" } = useParams();
  const query = useQuery(objects("trigger"));
  const trigger = query.data?.find((one) => one.name === name);
  const unseen = useUnseenTriggers();
  if (query.data && !trigger && isBuiltIn(name)) {
    return <Navigate to={`${ALERTS}?${new URLSearchParams({ trigger: name })}`} replace />;
  }
  if (query.data && !trigger) {
    return (
      <>
        <Head title={name} crumbs={CRUMBS} />
        <Empty title={unseen ? "You can see no such trigger." : "There is no such trigger."}>
          {unseen} <Link to="/triggers">All triggers</Link>
        </Empty>
      </>
    );
  }
  return trigger ? <Content key={trigger.name} trigger={trigger} /> : <Loaded query={query}>{() => null}</Loaded>;
}

/** What is wrong now, the graph and the incidents of a trigger, and then its rule. */
function Content({ trigger }: { trigger: Trigger }) {
  const query = useQuery(triggerState(trigger.name));
  const state = query.data;
  const windows = useQuery(muteWindows).data ?? [];
  const nodes = useQuery(objects("node")).data;
  const muted = mutesAll(windows, trigger, state, Math.max(useNow(30_000), Date.now()), nodes);
  const active = coveringTrigger(useWindows(), trigger, nodes ?? []);
  const cluster = onlyCluster(trigger);
  const shown = trigger.enabled === false ? "disabled" : state?.state;
  const mishaps = state ? mishapsOf(state) : [];
  const silent = (state ? subjectsOf(state) : []).flatMap((one) =>
    one.state === "no-data" ? (one.node ?? "the cluster") : [],
  );
  // The alerts of one host that are held back for the same reason share a line.
  const heldBack = new Map(
    state?.holds?.map(({ firing, hold }) => {
      const isActive = state.firings[firing]?.active;
      return [`${hold.node}/${isActive}/${hold.type}/${hold.window}`, { hold, isActive }];
    }),
  );
  return (
    <>
      <Head title={trigger.name} crumbs={CRUMBS} actions={<Actions trigger={trigger} />}>
        {shown && <Badge state={shown} />}
        <AcknowledgedBadge by={state?.acknowledged} />
        <Muted by={muted} />
      </Head>
      <Condition trigger={trigger} />
      {state?.problem && (
        <p className="problem anywhere" role="alert">
          No new alert can fire: <Words text={state.problem} />
        </p>
      )}
      {mishaps.length > 0 && <Mishaps mishaps={mishaps} />}
      {[...heldBack].map(([key, { hold, isActive }]) => (
        <p key={key} className="small">
          <Badge state="pending" bare text={hold.node ?? clustersText(trigger)} />{" "}
          {trigger.expr && "has an alert that "}
          {isActive ? "fires, and its steps are" : "would fire and is"} held back by{" "}
          {hold.type === "window" ? "a mute" : hold.text}
          {hold.until && (
            <>
              , until <When at={hold.until} as="moment" />
            </>
          )}
        </p>
      ))}
      {trigger.enabled !== false && <Alerts name={trigger.name} />}
      {silent.length > 0 && <p className="notice">It has no data on {listText([...new Set(silent)], 12)}.</p>}
      <Trouble error={query.error} again={() => void query.refetch()} />
      <ActiveWindows windows={active} scope={{ field: "trigger", value: trigger.name }} />
      {cluster && <HostCauses cluster={cluster} />}
      <Graph trigger={trigger} />
      <RecentIncidents trigger={trigger.name} />
      <Section title="When it fires">
        <Rule trigger={trigger} windows={active} />
      </Section>
      {Boolean(trigger.job || trigger.steps?.length) && (
        <Section title="Runs">
          <LastRuns of="trigger" name={trigger.name} limit={5} />
        </Section>
      )}
      <Test key={trigger.version} trigger={trigger} />
    </>
  );
}

function Alerts({ name }: { name: string }) {
  const query = useQuery(alerts({ trigger: name }, ALERTS_SHOWN));
  return (
    <Loaded query={query} lines={1}>
      {(list) => list.items.length > 0 && <AlertTable list={list} by="host" />}
    </Loaded>
  );
}

function Actions({ trigger }: { trigger: Trigger }) {
  const mayRun = useMay("operator", placesOfTrigger(trigger));
  const mayConfigure = useMay("admin", placesOfTrigger(trigger));
  return (
    <>
      <Acknowledge name={trigger.name} />
      {mayRun && <Mute scope={{ field: "trigger", value: trigger.name }} cluster={onlyCluster(trigger)} />}
      {mayRun && Boolean(trigger.job || trigger.steps?.length) && (
        <Execute trigger={trigger} verb={repairsOf(trigger).length > 0 ? "Run steps" : "Collect evidence"} />
      )}
      <HistoryButton kind="trigger" name={trigger.name} />
      {mayConfigure && (
        <Button component={Link} to={`/admin/triggers/${trigger.name}`}>
          Edit
        </Button>
      )}
    </>
  );
}

function Graph({ trigger }: { trigger: Trigger }) {
  const view = useView(START);
  return (
    <>
      <RangeBar range={view.range} refresh={view.refresh} change={view.change} />
      <div className="card graph">
        <TriggerGraph
          trigger={trigger}
          range={view.range}
          refresh={refreshOf(view)}
          onZoom={(from, to) => view.zoom(absolute(from, to))}
          onReset={view.unzoom}
        />
      </div>
    </>
  );
}
