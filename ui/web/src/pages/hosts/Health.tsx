import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import type { Schemas } from "../../api/client";
import { checks, objects, triggerStates } from "../../api/queries";
import { useMay } from "../../api/rights";
import { AbsenceLines, HostReleases } from "../../components/hosts/Service";
import { Muted } from "../../components/mutes/Muted";
import { useWindows } from "../../components/mutes/useWindows";
import { Badge, When } from "../../components/parts";
import { standText } from "../../lib/fleet/nodes";
import { listText, valueText } from "../../lib/graphs/value";
import { gapsOf } from "../../lib/home/gaps";
import { watchPath } from "../../lib/setup/paths";
import { watchesHost } from "../../lib/triggers/clusters";
import { mutes } from "../../lib/triggers/maintenance";
import { troublesOn } from "../../lib/triggers/triggers";
import { isCordoned, Uncordon } from "./Cordon";

interface Props {
  node: Schemas["Node"];
  stand: Schemas["NodeState"] | undefined;
  seesTriggers: boolean;
}

function readText(counters: number): string {
  if (counters === 0) {
    return "none, because its samples are pushed";
  }
  return counters === 1 ? "its counter is read" : `all ${counters} counters are read`;
}

/** Whether a host serves and its counters can be read, what its plugins report, and which triggers are not ok on it. */
export function Health({ node, stand, seesTriggers }: Props) {
  const states = useQuery(triggerStates).data;
  const counters = useQuery(objects("counter")).data;
  const unit = (name?: string | null) => counters?.find((one) => one.name === name)?.unit ?? "";
  const troubles = troublesOn(states ?? [], node.name);
  // A mute of the whole host stands beside its name already.
  const windows = useWindows().filter((one) => one.trigger);
  const failing = useQuery(checks({ node: node.name, failing: "true" })).data ?? [];
  const alerts = failing.flatMap(({ counter, plugin }) => (plugin ? [{ counter, ...plugin }] : []));
  const gap = stand && counters && gapsOf({ nodes: [node], stands: [stand], counters })[0];
  const mayRun = useMay("operator", { node: node.name });
  const mayConfigure = useMay("admin", { node: node.name });
  return (
    <dl className="facts">
      {stand?.out_of_service && (
        <>
          <dt>Out of service</dt>
          <dd>
            <AbsenceLines absences={stand.out_of_service} />
            {mayRun && isCordoned(stand) && <Uncordon node={node.name} />}
          </dd>
        </>
      )}
      {stand?.releases && (
        <>
          <dt>Release</dt>
          <dd>
            <HostReleases releases={stand.releases} />
          </dd>
        </>
      )}
      <dt>Last readings</dt>
      <dd>
        {!stand ? "…" : stand.state === "ok" ? readText(stand.counters) : (gap?.text ?? standText(stand))}{" "}
        {mayConfigure && gap?.act && (
          <Link className="link" to={gap.act.to}>
            {gap.act.text}
          </Link>
        )}
      </dd>
      {alerts.length > 0 && (
        <>
          <dt>Plugins</dt>
          <dd>
            {alerts.map(({ counter, state, text }) => (
              <div key={counter}>
                <Badge state={state} text={`${counter}: ${state}`} /> {text}
              </div>
            ))}
          </dd>
        </>
      )}
      <dt>Last contact</dt>
      <dd>
        <When at={stand?.last_contact} />
      </dd>
      <dt>Triggers</dt>
      <dd className="row">
        {troubles.map(({ trigger, state, counter, value }) => {
          const muted = mutes(windows, node.cluster, node.name, Date.now(), { trigger, nodes: [node] });
          return (
            <span key={trigger} className="row tight">
              <Link to={`/triggers/${encodeURIComponent(trigger)}`}>
                <Badge state={state} text={`${trigger}: ${state.replace("-", " ")}`} />{" "}
                <span className="quiet">{counter && `${counter} ${valueText(value, unit(counter))}`}</span>
              </Link>
              {muted && <Muted by={muted} />}
            </span>
          );
        })}
        {states &&
          troubles.length === 0 &&
          (seesTriggers ? (
            <Quiet node={node} states={states} />
          ) : (
            <span className="quiet">can't be seen with your role</span>
          ))}
      </dd>
    </dl>
  );
}

/** No trigger fires on a host. That is good news only if some trigger could fire. */
function Quiet({ node, states }: Pick<Props, "node"> & { states: Schemas["TriggerState"][] }) {
  const { name, cluster } = node;
  const triggers = useQuery(objects("trigger")).data?.filter((one) => watchesHost(one, node));
  const mayAdd = useMay("admin", { cluster });
  if (!triggers) {
    return "…";
  }
  const enabled = triggers.filter((one) => one.enabled !== false);
  const blind = enabled
    .map((one) => one.name)
    .filter((one) => states.some(({ trigger, problem }) => trigger === one && problem));
  if (blind.length > 0) {
    return (
      <span>
        none fires, but{" "}
        <Link className="link" to="/triggers">
          {listText(blind)} cannot fire
        </Link>
      </span>
    );
  }
  if (triggers.length > 0) {
    return enabled.length > 0 ? "quiet" : "all are disabled";
  }
  return (
    <>
      no trigger watches this host yet{" "}
      {mayAdd && (
        <Link className="link" to={watchPath(cluster, name)}>
          See suggested triggers
        </Link>
      )}
    </>
  );
}
