/** What Fleet lists about the peers. It is known at once, and even if there is no leader. */

import type { Schemas } from "../../api/client";
import type { Concern } from "./concern";

export function ofPeer(peer: Schemas["Peer"]): Concern[] {
  const { name, alive, refuses } = peer;
  const cause = alive ? refuses && `takes no writes: ${refuses}` : "this peer of the control plane does not respond";
  const id = JSON.stringify(["peer", name]);
  return cause
    ? [{ id, what: name, to: "/peers", state: alive ? "failing" : "unreachable", cause, since: null, act: "Open" }]
    : [];
}

/** Elections or lost sessions that repeat, with the most likely cause. */
export function ofSteadiness(steadiness: Schemas["Steadiness"] | undefined): Concern[] {
  if (!steadiness?.unsteady) {
    return [];
  }
  const [likely] = steadiness.causes;
  const why = likely ? `. Likely cause: ${likely.message}. What to do: ${likely.advice}.` : "";
  const cause = `had ${steadiness.message}${why}`;
  const since = steadiness.last ?? null;
  return [{ id: "steadiness", what: "Control plane", to: "/peers", state: "unsteady", cause, since, act: "Open" }];
}
