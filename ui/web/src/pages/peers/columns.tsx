import { Link } from "react-router";
import type { Schemas } from "../../api/client";
import { currentSession } from "../../api/session";
import { Badge, When } from "../../components/parts";
import type { Column } from "../../components/Table";
import { countText } from "../../lib/graphs/value";
import { clockText } from "../../lib/plane/peers";
import { PeerMenu } from "./PeerMenu";

type Peer = Schemas["Peer"];

export const COLUMNS: Column<Peer>[] = [
  { title: "Peer", cell: (peer) => <Name peer={peer} /> },
  { title: "Role", cell: (peer) => <Role peer={peer} /> },
  {
    title: "API",
    minor: true,
    cell: ({ api }) => (
      <a className="mono" href={api}>
        {api.replace(/^https?:\/\//, "")}
      </a>
    ),
  },
  { title: "Term", minor: true, number: true, cell: ({ term }) => term },
  { title: "Applied", minor: true, number: true, cell: ({ applied }) => (applied ? countText(applied) : "–") },
  { title: "Behind by", number: true, cell: ({ lag = null }) => (lag === null ? "–" : countText(lag)) },
  { title: "Hosts", number: true, cell: ({ nodes }) => nodes },
  { title: "Tasks", number: true, cell: ({ id, tasks }) => <Link to={`?view=tasks&peer=${id}`}>{tasks}</Link> },
  { title: "Version", minor: true, cell: ({ version }) => version },
  { title: "Joined", minor: true, tight: true, cell: ({ joined }) => <When at={joined} /> },
];

/** For admins only. */
export const ACTIONS: Column<Peer> = { title: "Actions", tight: true, cell: (peer) => <PeerMenu peer={peer} /> };

function Name({ peer }: { peer: Peer }) {
  const { id, name, alive, draining, has_keys, refuses } = peer;
  const clock = clockText(peer);
  return (
    <>
      <span className="row tight">
        <span className={`dot tone-${!alive || refuses ? "firing" : clock || !has_keys ? "pending" : "ok"}`} />
        <strong>{name}</strong>
        {currentSession()?.peer === id && <span className="tag">this page</span>}
      </span>
      {!alive && <div className="desc">not responding</div>}
      {alive && draining && <div className="desc">gets no new work</div>}
      {refuses && <div className="desc">takes no writes: {refuses}</div>}
      <div className="desc">{clock}</div>
      {alive && !has_keys && <div className="desc">waits for new keys</div>}
    </>
  );
}

function Role({ peer: { role, wanted_role } }: { peer: Peer }) {
  return (
    <>
      <Badge state={role} bare />
      {role !== "leader" && wanted_role !== role && <div className="desc">becomes {wanted_role}</div>}
    </>
  );
}
