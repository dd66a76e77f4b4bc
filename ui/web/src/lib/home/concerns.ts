/** Joins all that Fleet lists, so that each cause has one row. */

import type { Schemas } from "../../api/client";
import type { Scaling } from "../fleet/scaling";
import type { Incident } from "../incidents/incidents";
import { explains, isAdvice, objectName, type Trouble } from "../incidents/troubles";
import type { AskingTask } from "../runs/questions";
import { ofRenewal } from "../scaling/concerns";
import { isMessage } from "../triggers/messages";
import { isOfHost } from "../triggers/triggers";
import type { Concern } from "./concern";
import { ofIncidents } from "./ofIncidents";
import { ofPeer, ofSteadiness } from "./ofPlane";
import { groupsOfFailed, isGrave, ofFailedRuns, ofHeld, ofQuestions, withoutRun } from "./ofRuns";
import { inState, type KnownTriggers } from "./ofTriggers";
import { ofTroubles } from "./ofTroubles";

type Run = Schemas["Run"];

/** The data in which concerns are looked for. */
export interface Known extends KnownTriggers {
  /** The open incidents, the worst first. */
  incidents: readonly Incident[];
  /** Whether more incidents are open. */
  isCut?: boolean;
  troubles: readonly Trouble[];
  /** The runs that have failed and are not fixed yet, the newest first. */
  runs: readonly Run[];
  /** Tasks that wait for an answer. */
  asking: readonly AskingTask[];
  /** Runs that need approval or are paused. */
  held: readonly Run[];
  peers: readonly Schemas["Peer"][];
  steadiness?: Schemas["Steadiness"] | undefined;
  /** One for each cluster with a scaling policy. */
  scalings: readonly Scaling[];
}

/** All that is not as it should be, the worst first. Concerns that are muted come last. */
export function concernsOf(known: Known): Concern[] {
  const { incidents, now } = known;
  const troubles = known.troubles.filter((one) => !isAdvice(one));
  const ofReceivers = troubles.filter(({ check }) => check === "receivers");
  const others = troubles.filter(({ check }) => check !== "receivers");
  const causes = incidents.filter(({ caused_by }) => !incidents.some(({ id }) => id === caused_by));
  const unexplained = causes.filter((one) => !troubles.some((trouble) => explains(trouble, one)));
  const hasIncident = (trigger: string | null | undefined, node: string | null | undefined) =>
    incidents.some((one) => one.trigger === trigger && (!one.node || one.node === node));
  const isUnread = ({ node, counter }: Schemas["TriggerSubject"]) =>
    troubles.some((one) => node && one.node === node && (isOfHost(one.cause) || objectName(one) === counter));
  const hasTrouble = (trigger: string, node: string | null | undefined) =>
    troubles.some((one) => node && one.node === node && one.told_by === trigger);
  const runs = known.runs.filter((run) => !isMessage(run) && !hasIncident(run.cause.trigger, run.node));
  const failed = groupsOfFailed(runs);
  const all = [
    // Many incidents must not hide that nobody hears of them.
    ...ofTroubles(ofReceivers, incidents),
    ...failed.filter(isGrave).map(ofFailedRuns),
    ...ofIncidents(unexplained, known.isCut ?? false),
    ...ofQuestions(known.asking),
    ...known.held.map(ofHeld),
    ...ofTroubles(others, incidents),
    ...known.peers.filter(({ name }) => !troubles.some(({ peer }) => peer === name)).flatMap(ofPeer),
    ...(troubles.some(({ check }) => check === "steadiness") ? [] : ofSteadiness(known.steadiness)),
    ...failed.filter((group) => !isGrave(group)).map(ofFailedRuns),
    ...known.states.flatMap((state) => withoutRun(state, now)),
    ...known.scalings.flatMap(ofRenewal),
    ...inState(known, "no-data", (one, trigger) => isUnread(one) || hasIncident(trigger, one.node)),
    ...inState(known, "pending", (one, trigger) => hasTrouble(trigger, one.node) || hasIncident(trigger, one.node)),
  ];
  return [...all.filter((one) => !one.muted), ...all.filter((one) => one.muted)];
}
