import type { Schemas } from "../../api/client";
import { standText } from "../fleet/nodes";
import type { Scaling } from "../fleet/scaling";
import { type SilentJvm, silentJvms } from "../fleet/silentJvms";
import { listText, plural, valueText } from "../graphs/value";
import { jvmPath } from "../navigation/paths";
import { clockText } from "../plane/peers";
import { type AskingTask, NEEDS_ANSWER } from "../runs/questions";
import { awaited, doneText, identityOf, NEEDS_APPROVAL, placeText, stepPlace, stepText } from "../runs/runs";
import { ofRenewal, ofSize } from "../scaling/concerns";
import { type Alert, isBuiltIn, pageOf, summariesText } from "./alerts";
import { type Labelled, mutes, type Window } from "./maintenance";
import { isMessage } from "./messages";
import { byCause, countersOf, failureText, mishapsOf, subjectsOf } from "./triggers";

type TriggerState = Schemas["TriggerState"];
type NodeState = Schemas["NodeState"];
type Trigger = Schemas["Trigger"];
type Run = Schemas["Run"];
type Check = Schemas["Check"];
type Subject = Schemas["TriggerSubject"];

/** Something that a person should look at. */
export interface Concern {
  /** Unique, and the same as long as the concern lasts. */
  id: string;
  /** The name of the object that it is about, and the page that shows more. */
  what: string;
  to: string;
  state: string;
  cause: string;
  since: string | null;
  /** The label of the button that leads to `to`. */
  act: string;
  /** The maintenance window because of which it can wait. */
  muted?: Window;
  /** Identifies each failure, if all are over. Only such a concern can be dismissed. */
  past?: string[];
  /** Who takes care of it. */
  acknowledged?: Schemas["Acknowledgement"];
}

/** The data in which concerns are looked for. */
export interface Known {
  states: readonly TriggerState[];
  triggers: readonly Trigger[];
  /** The first alerts; `next` tells if there are more. */
  alerts?: { items: readonly Alert[]; next: string | null } | undefined;
  hosts: readonly NodeState[];
  /** Readings that failed, and plugins that report a problem. */
  checks: readonly Check[];
  windows: readonly Window[];
  /** For windows that mute hosts by their labels. */
  nodes?: readonly Labelled[];
  /** Runs that failed or succeeded within `CONCERN_MS`, the newest first. */
  runs: readonly Run[];
  /** Tasks that wait for an answer. */
  asking: readonly AskingTask[];
  /** Runs that need approval or are paused. */
  held: readonly Run[];
  peers: readonly Schemas["Peer"][];
  steadiness?: Schemas["Steadiness"] | undefined;
  backups?: Schemas["BackupStatus"] | undefined;
  /** Actions whose messages don't get through. */
  troubles?: readonly Schemas["DeliveryTrouble"][] | undefined;
  /** Counters that fail for a whole cluster. */
  failures?: readonly Schemas["ClusterFailure"][] | undefined;
  /** One for each cluster with a scaling policy. */
  scalings: readonly Scaling[];
  /** The units of the counters, by their names. */
  units: Record<string, string>;
  now: number;
}

const EXPRESSION = "its expression";

/** How long a failed run is listed, in ms. */
export const CONCERN_MS = 86_400_000;

/**
 * All that is not as it should be, the worst first: a paused control plane, messages that don't get through, triggers that fire, runs that wait
 * for a person, hosts and peers that do not answer, an unsteady control plane, backups, plugins that report a problem, counters that
 * cannot be read, clusters that cannot grow, runs that failed, paused renewals. Concerns that are muted come last.
 */
export function concernsOf(known: Known): Concern[] {
  const { states, hosts, checks, runs, peers, now } = known;
  const away = hosts.filter((host) => host.state === "unreachable");
  const unreachable = new Set(away.map((host) => host.node));
  const failing = checks.filter((check) => check.failure && !unreachable.has(check.node));
  const unread = new Set(failing.map(({ node, counter }) => `${counter} on ${node}`));
  const isTold = ({ node, counter }: Subject) => unreachable.has(node ?? "") || unread.has(`${counter} on ${node}`);
  const jvms = silentJvms(failing);
  const all = [
    ...(known.backups?.paused ? ofBackups(known.backups) : []),
    // Many triggers that fire must not hide that nobody hears of them.
    ...(known.troubles ?? []).map(ofTrouble),
    ...inState(known, "firing"),
    ...ofBuiltIn(known),
    ...ofQuestions(known.asking),
    ...known.held.map(ofHeld),
    ...ofHosts(away),
    ...ofJvms(jvms.silent, known),
    ...peers.flatMap(ofPeer),
    ...ofSteadiness(known.steadiness),
    ...(known.backups?.paused ? [] : ofBackups(known.backups)),
    ...ofPlugins(checks),
    ...ofChecks(jvms.others),
    ...(known.failures ?? []).map(ofFailure),
    ...known.scalings.filter((one) => !hasScalingAlert(known, one)).flatMap((one) => ofSize(one, now)),
    ...unmended(
      runs.filter((run) => !isMessage(run)),
      now,
    ).map(ofRuns),
    ...states.flatMap((state) => withoutRun(state, now)),
    ...known.scalings.flatMap(ofRenewal),
    ...ofProblems(known),
    ...inState(known, "no-data", isTold),
    ...inState(known, "pending"),
    ...inState(known, "recovering"),
  ];
  return [...all.filter((one) => !one.muted), ...all.filter((one) => one.muted)];
}

/** Triggers with series in this state. Series for which `isTold` is true are listed for another reason already. */
function inState(known: Known, state: string, isTold: (subject: Subject) => boolean = () => false): Concern[] {
  const { states, triggers, windows, units, now } = known;
  // Whoever holds back only the steps still wants to be told.
  const quiet = windows.filter(({ only }) => only !== "steps");
  return states.flatMap((one) => {
    const trigger = triggers.find(({ name }) => name === one.trigger);
    const watched = trigger ? countersOf(trigger).join(" or ") || EXPRESSION : "";
    const alerts = known.alerts?.items.filter((alert) => alert.trigger === one.trigger && alert.state === state) ?? [];
    const byWindow = new Map<Window | undefined, Subject[]>();
    // Only the alerts of an expression say what is wrong. Its subjects stand in for them if they were not read.
    const told = trigger?.expr ? byMute(alerts, known) : [];
    for (const subject of one.enabled && told.length === 0 ? subjectsOf(one) : []) {
      if (subject.state === state && !isTold(subject)) {
        const muted =
          mutes(quiet, trigger?.cluster, subject.node, now, {
            trigger: one.trigger,
            nodes: known.nodes ?? [],
          }) ??
          muteOfAll(
            alerts.filter(({ node }) => node === subject.node),
            quiet,
          );
        const same = byWindow.get(muted) ?? [];
        same.push(subject);
        byWindow.set(muted, same);
      }
    }
    const held = state === "firing" && one.firings.some(({ active, held_back }) => active && held_back);
    const seen = [...byWindow].map(([muted, subjects]) => ({
      muted,
      text: seenText(subjects, watched, units),
      since: subjects[0]?.since,
    }));
    return [...told, ...seen].map(({ muted, text, since }) => ({
      id: JSON.stringify(["trigger", one.trigger, state, muted?.name]),
      what: one.trigger,
      to: `/triggers/${encodeURIComponent(one.trigger)}`,
      state,
      cause: text + (held && (muted || told.length < 2) ? "; a mute holds back steps" : ""),
      since: (one.state === state ? one.since : since) ?? null,
      act: "Open",
      ...(muted ? { muted } : {}),
      ...(state === "firing" && one.acknowledged ? { acknowledged: one.acknowledged } : {}),
    }));
  });
}

/** The window that mutes these alerts, if none of them is heard. */
function muteOfAll(alerts: readonly Alert[], windows: readonly Window[]): Window | undefined {
  return alerts.every(({ muted_by }) => muted_by)
    ? windows.find(({ name }) => name === alerts[0]?.muted_by)
    : undefined;
}

/** The summaries of alerts, apart for each window that mutes some. */
function byMute(alerts: readonly Alert[], known: Known) {
  const windowOf = (alert: Alert) => muteOfAll([alert], known.windows);
  return [...new Set(alerts.map(windowOf))].map((muted) => {
    const same = alerts.filter((alert) => windowOf(alert) === muted);
    return { muted, text: summariesText(same, Boolean(known.alerts?.next)), since: same[0]?.since };
  });
}

function builtIn({ alerts }: Known): Alert[] {
  return alerts?.items.filter(({ trigger, state }) => isBuiltIn(trigger) && state === "firing") ?? [];
}

function hasScalingAlert(known: Known, scaling: Scaling): boolean {
  return builtIn(known).some(
    ({ trigger, cluster }) => trigger === "rscaler.scaling-fails" && cluster === scaling.cluster,
  );
}

/** What the control plane tells of itself. */
function ofBuiltIn(known: Known): Concern[] {
  return builtIn(known).map((alert) => {
    const { trigger, labels, state, summary, since } = alert;
    const muted = muteOfAll([alert], known.windows);
    const id = JSON.stringify(["alert", labels]);
    return { id, what: trigger, to: pageOf(alert), state, cause: summary, since, act: "Open", ...(muted && { muted }) };
  });
}

/** More triggers than this share a row: mostly they all lack the metrics of one counter. */
const SINGLE_PROBLEMS_MAX = 3;

/** Triggers whose expression can find no alerts, unless a built-in alert says so already. */
function ofProblems(known: Known): Concern[] {
  const firing = builtIn(known);
  const blind = known.states.filter(
    ({ trigger, enabled, problem }) =>
      enabled && problem && !firing.some(({ labels }) => labels["trigger"] === trigger),
  );
  const common = { state: "no-data", since: null, act: "Open" };
  if (blind.length > SINGLE_PROBLEMS_MAX) {
    const cause = `cannot fire: ${listText(blind.map(({ trigger }) => trigger))}`;
    return [{ ...common, id: "problems", what: plural(blind.length, "trigger"), to: "/triggers", cause }];
  }
  return blind.map(({ trigger, problem = "" }) => ({
    ...common,
    id: JSON.stringify(["problem", trigger]),
    what: trigger,
    to: `/triggers/${encodeURIComponent(trigger)}`,
    cause: problem,
  }));
}

/** `load 9 on web02, 7 on web03 and 2 more`. `watched` names all counters of the trigger. */
function seenText(subjects: TriggerState["subjects"], watched: string, units: Record<string, string>): string {
  const isMissing = (one: TriggerState["subjects"][number]) => one.no_data || one.state === "no-data";
  const placeOf = ({ node }: { node?: string | null }) => node ?? "the cluster";
  if (subjects.every(isMissing)) {
    const counters = new Set(subjects.map(({ counter }) => counter ?? watched));
    return `${[...counters].join(" or ")} has no data on ${listText([...new Set(subjects.map(placeOf))])}`;
  }
  const places = [...new Set(subjects.map(placeOf))];
  // The API names further nodes without their series, so series can't be counted.
  if (
    subjects.some(({ counter }) => counter === undefined || watched === EXPRESSION) ||
    (subjects.length > 3 && places.length < subjects.length)
  ) {
    return `${watched} on ${listText(places)}`;
  }
  return listText(
    subjects.map((one, at) => {
      const isNamed = one.counter === subjects[at - 1]?.counter && !isMissing(one);
      const measured = isMissing(one) ? "has no data" : valueText(one.value, units[one.counter ?? ""]);
      return [!isNamed && one.counter, measured, `on ${placeOf(one)}`].filter(Boolean).join(" ");
    }),
  );
}

/** More hosts than this that are unreachable for the same reason share a row, so that they do not hide all else. */
const SINGLE_HOSTS_MAX = 3;

function ofHosts(away: readonly NodeState[]): Concern[] {
  return [...new Set(away.map(standText))].flatMap((cause) => {
    const hosts = away.filter((host) => standText(host) === cause);
    return hosts.length <= SINGLE_HOSTS_MAX
      ? hosts.map(ofHost)
      : {
          id: JSON.stringify(["hosts", cause]),
          what: plural(hosts.length, "host"),
          to: "/hosts?state=unreachable",
          state: hosts.every(isUntrusted) ? "key-not-trusted" : "unreachable",
          cause: `${listText(hosts.map(({ node }) => node))}: ${cause}`,
          since: null,
          act: "See hosts",
        };
  });
}

const isUntrusted = ({ failure }: NodeState) => failure?.code === "host-key";

function ofHost(host: NodeState): Concern {
  return {
    id: JSON.stringify(["host", host.node]),
    what: host.node,
    to: `/hosts/${encodeURIComponent(host.node)}`,
    state: isUntrusted(host) ? "key-not-trusted" : host.state,
    cause: standText(host),
    since: host.last_contact ?? null,
    act: isUntrusted(host) ? "See its key" : "Open",
  };
}

/** JVMs that can't be read, each profile with all its hosts. Those that the suggested trigger names are listed there. */
function ofJvms(silent: readonly SilentJvm[], { alerts, triggers }: Known): Concern[] {
  const watching = triggers.filter(({ labels }) => labels?.["suggestion"] === "jvm-down").map(({ name }) => name);
  const told = alerts?.items
    .filter(({ trigger }) => watching.includes(trigger))
    .map(({ labels }) => labels["instance"]);
  const groups = new Map<string, [SilentJvm, ...SilentJvm[]]>();
  for (const one of silent.filter(({ node, jvm }) => !told?.includes(`${node}/${jvm}`))) {
    const id = JSON.stringify(["jvm", one.jvm, one.verdict]);
    groups.set(id, [...(groups.get(id) ?? []), one] as [SilentJvm, ...SilentJvm[]]);
  }
  return [...groups].map(([id, same]) => {
    const [first] = same;
    const reason = same.every((one) => one.reason === first.reason) ? `: ${first.reason}` : "";
    const cause = `${first.verdict} on ${listText(same.map(({ node }) => node))}${reason}`;
    const link =
      same.length > 1 ? { to: "/outputs?failing=true", act: "See readings" } : { to: jvmPath(first), act: "Open" };
    return { id, what: first.jvm, state: "unreachable", cause, since: null, ...link };
  });
}

/** Nagios plugins that report a problem, the worst first, each with all hosts on which its state is the same. */
function ofPlugins(checks: readonly Check[]): Concern[] {
  return ["critical", "warning", "unknown"].flatMap((state) => {
    const alerts = checks.filter(({ plugin }) => plugin?.state === state);
    return [...new Set(alerts.map(({ counter }) => counter))].map((counter) => {
      const same = alerts.filter((check) => check.counter === counter);
      const [first] = same;
      const text = same.every(({ plugin }) => plugin?.text === first?.plugin?.text) ? ":" : `; ${first?.node} says:`;
      return {
        id: JSON.stringify(["plugin", counter, state]),
        what: counter,
        to: "/outputs?failing=true",
        state,
        cause: `on ${listText(same.map(({ node }) => node))}${text} ${first?.plugin?.text}`,
        since: null,
        act: "See readings",
      };
    });
  });
}

/** Counters that cannot be read, each with all hosts on which the reason is the same. */
function ofChecks(failing: readonly Check[]): Concern[] {
  const { causes, others } = byCause(failing);
  const groups = new Map<string, { counter: string | null; code: string; detail: string; nodes: string[] }>();
  const add = (counter: string | null, code: string, detail: string, node: string) => {
    // The details of a counter's failure differ from host to host, so they are not part of the key.
    const key = JSON.stringify(["checks", counter, counter === null ? detail : "", code]);
    const group = groups.get(key);
    if (group) {
      group.nodes.push(node);
      group.detail = group.detail === detail ? detail : "";
    } else {
      groups.set(key, { counter, code, detail, nodes: [node] });
    }
  };
  for (const { node, code, detail } of causes) {
    // The address at its beginning differs from host to host: `10.0.0.7:22: the login as ops was refused`.
    add(null, code, detail.replace(/^\S+:\d+: /, ""), node);
  }
  for (const { node, counter, failure } of others) {
    add(counter, failure?.code ?? "", failure?.detail ?? "", node);
  }
  return [...groups].map(([id, { counter, code, detail, nodes }]) => ({
    id,
    what: counter ?? listText(nodes),
    to: "/outputs?failing=true",
    state: "failing",
    cause: `${counter ? `cannot be read on ${listText(nodes)}: ` : ""}${detail || failureText(code)}`,
    since: null,
    act: "See readings",
  }));
}

function ofPeer(peer: Schemas["Peer"]): Concern[] {
  const { name, alive, refuses } = peer;
  const cause = !alive
    ? "this peer of the control plane does not respond"
    : refuses
      ? `takes no writes: ${refuses}`
      : clockText(peer);
  const id = JSON.stringify(["peer", name]);
  return cause
    ? [{ id, what: name, to: "/peers", state: alive ? "failing" : "unreachable", cause, since: null, act: "Open" }]
    : [];
}

/** Elections or lost sessions that repeat, with the most likely cause. */
function ofSteadiness(steadiness: Known["steadiness"]): Concern[] {
  if (!steadiness?.unsteady) {
    return [];
  }
  const [likely] = steadiness.causes;
  const why = likely ? `. Likely cause: ${likely.message}. What to do: ${likely.advice}.` : "";
  const cause = `had ${steadiness.message}${why}`;
  const since = steadiness.last ?? null;
  return [{ id: "steadiness", what: "Control plane", to: "/peers", state: "unsteady", cause, since, act: "Open" }];
}

/** That there is neither a backup nor a plan is left to the line about the control plane: every trial begins like that. */
function ofBackups(backups: Known["backups"]): Concern[] {
  if (!backups || !(backups.last || backups.paused || backups.plans.length > 0)) {
    return [];
  }
  return backups.problems.map(({ status, message, advice }, at) => {
    const isPause = backups.paused && at === 0;
    return {
      id: JSON.stringify(["backups", message]),
      what: isPause ? "Control plane" : "Backups",
      to: isPause ? "/peers" : "/admin/backup-plans",
      state: isPause ? "paused" : status === "failed" ? "failing" : "warning",
      cause: `${message}. What to do: ${advice}.`,
      since: null,
      act: "Open",
    };
  });
}

/**
 * Runs that failed within `CONCERN_MS` and were neither repeated nor followed by one that did the same at the same place. Those
 * with the same steps and the same trigger are grouped.
 */
function unmended(runs: readonly Run[], now: number): [Run, ...Run[]][] {
  const later = new Set<string | number>();
  const groups = new Map<string, [Run, ...Run[]]>();
  for (const run of runs) {
    const identity = identityOf(run);
    const isFollowed = later.has(run.id) || later.has(identity ?? run.id);
    later.add(identity ?? run.id).add(run.retry_of ?? run.id);
    if (isFollowed) {
      continue;
    }
    if (run.state === "failed" && now - Date.parse(run.created) < CONCERN_MS) {
      const cause = JSON.stringify([stepText(run), run.cause.trigger]);
      const group = groups.get(cause);
      if (group) {
        group.push(run);
      } else {
        groups.set(cause, [run]);
      }
    }
  }
  return [...groups.values()];
}

function ofTrouble({ action, since, reason, run, waiting }: Schemas["DeliveryTrouble"]): Concern {
  const what = waiting > 0 ? `has ${plural(waiting, "message")} to send again` : "could not deliver its last message";
  return {
    id: JSON.stringify(["message", action]),
    what: action,
    to: run ? `/runs/${run}` : "/notifications",
    state: "failing",
    cause: `${what}: ${reason}`,
    since,
    act: run ? "See message" : "Open",
    ...(waiting === 0 && run ? { past: [`${run} ${since}`] } : {}),
  };
}

function ofFailure({ counter, cluster, reason }: Schemas["ClusterFailure"]): Concern {
  return {
    id: JSON.stringify(["reading", counter, cluster]),
    what: counter,
    to: `/admin/counters/${encodeURIComponent(counter)}`,
    state: "failing",
    cause: `fails on cluster ${cluster}: ${reason}`,
    since: null,
    act: "Open",
  };
}

function ofRuns([run, ...others]: [Run, ...Run[]]): Concern {
  const { trigger } = run.cause;
  const by = trigger ? `, started by ${trigger}` : "";
  const since = run.finished ?? run.created;
  const past = [run, ...others].map(({ id, created }) => `${id} ${created}`);
  if (others.length === 0) {
    // If there is a reason, it names the command.
    const place = placeText(run);
    const where = place === "–" ? "" : `on ${place}: `;
    const cause = run.reason ? where + run.reason : `${stepText(run)} on ${place}`;
    return {
      id: JSON.stringify(["run", run.id]),
      what: `Run ${run.id}`,
      to: `/runs/${run.id}`,
      state: run.state,
      cause: cause + by,
      since,
      act: "See output",
      past,
    };
  }
  const places = [...new Set([run, ...others].map(placeText))];
  return {
    id: JSON.stringify(["runs", stepText(run), trigger]),
    what: stepText(run),
    to: `/runs?state=failed${trigger ? `&trigger=${encodeURIComponent(trigger)}` : ""}`,
    state: run.state,
    cause: `${plural(others.length + 1, "run")} on ${listText(places)}${by}`,
    since,
    act: "See runs",
    past,
  };
}

/** Runs that wait for an answer, each with what it asks first. */
function ofQuestions(asking: readonly AskingTask[]): Concern[] {
  const runs = new Map<number, [AskingTask, ...AskingTask[]]>();
  for (const task of [...asking].sort((a, b) => a.id - b.id)) {
    const group = runs.get(task.run);
    if (group) {
      group.push(task);
    } else {
      runs.set(task.run, [task]);
    }
  }
  return [...runs].map(([run, tasks]) => {
    const [first] = tasks;
    const places = tasks.flatMap(({ node }) => node ?? []);
    return {
      id: JSON.stringify(["question", run]),
      what: `Run ${run}`,
      // The page of a large run shows the output of some tasks only.
      to: `/tasks/${first.id}`,
      state: NEEDS_ANSWER,
      cause: `${doneText(first)}${places.length > 0 ? ` on ${listText(places)}` : ""} asks: ${first.question.text}`,
      since: null,
      act: "See question",
    };
  });
}

function ofHeld(run: Run): Concern {
  const step = awaited(run)?.step;
  return {
    id: JSON.stringify(["held", run.id]),
    what: `Run ${run.id}`,
    to: `/runs/${run.id}`,
    state: step ? NEEDS_APPROVAL : "paused",
    cause: step
      ? `would run ${doneText(step)} on ${stepPlace(step, run)}`
      : `${stepText(run)} on ${placeText(run)} waits until somebody resumes it`,
    since: null,
    act: step ? "Review" : "Open",
  };
}

/** A trigger that fired but could not start a run. */
function withoutRun(state: TriggerState, now: number): Concern[] {
  const [last] = mishapsOf(state).filter((mishap) => mishap.run === null && now - mishap.at < CONCERN_MS);
  const to = `/triggers/${encodeURIComponent(state.trigger)}`;
  return last && state.enabled
    ? [
        {
          id: JSON.stringify(["no run", state.trigger]),
          what: state.trigger,
          to,
          state: "failed",
          cause: last.text,
          since: new Date(last.at).toISOString(),
          act: "Open",
        },
      ]
    : [];
}
