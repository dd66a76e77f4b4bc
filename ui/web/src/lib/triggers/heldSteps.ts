/** What a mute, and its end, mean for the steps of triggers. */

import type { Schemas } from "../../api/client";
import { listText } from "../graphs/value";
import { repairsOf } from "../jobs/jobs";
import { onlyCluster } from "./clusters";
import { coveringTrigger, type Labelled, mutes, type Window } from "./maintenance";
import { FIRINGS_TOLD, type Trigger } from "./triggers";

type Host = Labelled & { cluster: string };

function actionsOf(triggers: readonly Trigger[]): string[] {
  return [...new Set(triggers.flatMap((trigger) => repairsOf(trigger)))];
}

/** The actions that triggers don't run while these windows last. */
export function heldActions(
  windows: readonly Window[],
  triggers: readonly Trigger[],
  hosts: readonly Host[],
): string[] {
  const holding = windows.filter(({ only }) => only !== "messages");
  const acting = triggers.filter(({ enabled }) => enabled !== false);
  return actionsOf(acting.filter((trigger) => coveringTrigger(holding, trigger, hosts).length > 0));
}

interface Fleet {
  triggers: readonly Trigger[];
  states: readonly Schemas["TriggerState"][];
  windows: readonly Window[];
  hosts: readonly Host[];
}

/** A sentence for each trigger whose steps run as soon as a window ends, because no other window holds them back. */
export function releasedBy(window: Window, { triggers, states, windows, hosts }: Fleet, now: number): string[] {
  const others = windows.filter(({ name, only }) => name !== window.name && only !== "messages");
  return (window.only === "messages" ? [] : triggers).flatMap((trigger) => {
    const { name } = trigger;
    const cluster = onlyCluster(trigger);
    const isMutedBy = (some: readonly Window[], node: string | null | undefined) =>
      mutes(some, cluster, node, now, { trigger: name, nodes: hosts }) !== undefined;
    const state = states.find((one) => one.trigger === name);
    const places = (state?.holds ?? [])
      .map(({ hold }) => hold)
      .filter(({ type }) => type === "window")
      .filter((hold) => hold.window === window.name || isMutedBy([window], hold.node))
      .filter(({ node }) => !isMutedBy(others, node))
      .map(({ node }) => node ?? (cluster ? `cluster ${cluster}` : "its clusters"));
    const actions = [...new Set(repairsOf(trigger, state?.step_titles))];
    // The state lists only the newest firings.
    const more = (state?.firings.length ?? 0) >= FIRINGS_TOLD ? " at least" : "";
    return places.length > 0 && actions.length > 0
      ? [`${listText(actions)} will run now: ${name} fires on${more} ${listText([...new Set(places)])}.`]
      : [];
  });
}
