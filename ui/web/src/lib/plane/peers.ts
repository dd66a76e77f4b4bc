import type { Schemas } from "../../api/client";
import { plural } from "../graphs/value";
import { spanText } from "../time";

type Peer = Schemas["Peer"];

/** A peer's name by its id, as tasks and tests have it. A peer that was removed has only its id. */
export function peerName(peers: readonly Peer[], id: number | null | undefined): string {
  return peers.find((peer) => peer.id === id)?.name ?? (id ? `peer ${id}` : "–");
}

/** The control plane has no leader: the page is not updated, and nothing can be changed or started. */
export interface Standstill {
  /** `1 of 3 peers answers`. Only peers that vote are counted, because only they can elect a leader. */
  answering: string;
  /** The time of the newest data that the peer has. */
  asOf: string | null;
}

/** Why nothing can be changed, according to the list of peers; `null` if there is a leader. */
export function standstillOf(peers: readonly Peer[]): Standstill | null {
  if (peers.length === 0 || peers.some((peer) => peer.role === "leader")) {
    return null;
  }
  const voters = peers.filter((peer) => peer.role === "voter");
  const alive = voters.filter((peer) => peer.alive).length;
  return {
    answering: `${alive} of ${voters.length} peers ${alive === 1 ? "answers" : "answer"}`,
    asOf: peers.find((peer) => peer.as_of)?.as_of ?? null,
  };
}

/** What to know before a peer is removed, as paragraphs. */
export function removalTexts(peer: Peer): string[] {
  const has = [
    peer.tasks > 0 && `runs ${plural(peer.tasks, "task")}`,
    peer.nodes > 0 && `reads ${plural(peer.nodes, "host")}`,
  ].filter(Boolean);
  const still = has.length > 0 ? ` It still ${has.join(" and ")}. Its running tasks would be lost.` : "";
  return [
    ...(peer.alive ? [`Drain the peer first, and wait until it has nothing to do.${still}`] : []),
    "The peer is removed permanently. To come back, its machine must join with a new token. The control plane's keys are replaced: the recovery key still opens new backups, but a saved keyring does not.",
    "Destroy its disk, because all current secrets can be read from it. If you cannot, change the secrets, too.",
  ];
}

/** How the clock of a peer differs from the others; `null` if it does not. */
export function clockText({ clock_ahead_ms: ahead }: Peer): string | null {
  return ahead
    ? `its clock is ${spanText(Math.abs(ahead))} ${ahead > 0 ? "ahead of" : "behind"} the other peers'`
    : null;
}
