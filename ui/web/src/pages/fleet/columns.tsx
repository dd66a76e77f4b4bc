import { Link } from "react-router";
import { AbsenceBadges, HostReleases } from "../../components/hosts/Service";
import { Muted } from "../../components/mutes/Muted";
import { Badge, When, Words } from "../../components/parts";
import type { Column } from "../../components/Table";
import { type Host, labelsOf, severity, standText } from "../../lib/fleet/nodes";
import { clusterPath } from "../../lib/navigation/paths";
import { inPageWords } from "../../lib/plane/commands";
import { addressText } from "../../lib/setup/address";
import { covering, type Window } from "../../lib/triggers/maintenance";
import "./usage.css";

/** For a list that is not grouped by cluster. */
export const CLUSTER_COLUMN: Column<Host> = {
  title: "Cluster",
  minor: true,
  sort: ({ node }) => node.cluster,
  cell: ({ node }) => <Link to={clusterPath(node.cluster)}>{node.cluster}</Link>,
};

/** The columns before and after those of the usage. A click on a label shows all hosts with that label. `windows` are those in force. */
export function hostColumns(onLabel: (label: string) => void, windows: readonly Window[]) {
  const first: Column<Host>[] = [
    {
      title: "Host",
      sort: ({ node }) => node.name,
      cell: ({ node }) => (
        <>
          <Link to={`/hosts/${encodeURIComponent(node.name)}`} style={{ whiteSpace: "nowrap" }}>
            {node.name}
          </Link>
          <div className="desc">{node.description}</div>
        </>
      ),
    },
    {
      title: "State",
      sort: ({ health }) => severity(health),
      cell: (host) => <State host={host} muted={covering(windows, host.node.cluster, [host.node])[0]} />,
    },
  ];
  const last: Column<Host>[] = [
    {
      title: "Address",
      minor: true,
      sort: ({ node }) => node.hostname,
      cell: ({ node }) => <span className="mono">{addressText(node)}</span>,
    },
    {
      title: "Labels",
      minor: true,
      cell: ({ node }) =>
        labelsOf(node).map((label) => (
          <button key={label} type="button" className="tag" onClick={() => onLabel(label)}>
            {label}
          </button>
        )),
    },
  ];
  return { first, last };
}

function State({ host: { stand, health }, muted }: { host: Host; muted: Window | undefined }) {
  const [worst] = health.states;
  if (!worst) {
    return <span className="quiet">…</span>;
  }
  return (
    <>
      <Badge bare state={worst} text={health.why} /> <AbsenceBadges absences={stand?.out_of_service} />
      <Muted by={muted} />
      {stand?.releases && (
        <div className="desc">
          <HostReleases releases={stand.releases} />
        </div>
      )}
      {stand?.state === "unreachable" && stand.last_contact && (
        <div className="desc">
          Last contact <When at={stand.last_contact} />
        </div>
      )}
      {stand?.failure && (
        <div className="desc host-failure" title={inPageWords(stand.failure.detail)}>
          <Words text={`${worst === stand.state ? "" : `${standText(stand)}: `}${stand.failure.detail}`} />
        </div>
      )}
    </>
  );
}
