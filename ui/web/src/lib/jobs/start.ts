/** The form that starts a job: what it asks for, and what the API gets of that. */

import type { Schemas } from "../../api/client";
import { needsCluster, needsHost, parametersOf } from "../schedules/form";
import type { Job } from "./jobs";

type Action = Schemas["Action"];
type Parameter = Schemas["Parameter"];

/** What the start of a job can choose. */
export interface Asked {
  parameters: Parameter[];
  cluster: boolean;
  node: boolean;
  ref: boolean;
  tags: boolean;
  check: boolean;
}

export interface Start {
  /** They may be secret, so they are kept only here. */
  values: Record<string, string>;
  cluster: string;
  node: string;
  ref: string;
  tags: string[];
  skipTags: string[];
  check: boolean;
}

export const NOTHING: Start = { values: {}, cluster: "", node: "", ref: "", tags: [], skipTags: [], check: false };

const ON_ITS_HOST: unknown[] = ["node", "firing-node", "other-nodes"];
const CHANGES_HOSTS = ["add-node", "deploy-node", "remove-node"];

/** The parameters of a job, each with what the actions that it reaches demand of it. */
export function parametersOfJob({ parameters = [], steps }: Job, actions: readonly Action[]): Parameter[] {
  return parameters.map((own) => {
    const reached = steps
      .filter((step) => !Object.hasOwn(step.with ?? {}, own.name))
      .flatMap((step) => parametersOf(step.action, actions))
      .filter(({ name }) => name === own.name);
    const all = [own, ...reached];
    const lists = all.flatMap(({ choices }) => (choices?.length ? [choices] : []));
    return {
      ...own,
      description: all.find(({ description }) => description)?.description ?? "",
      required: typeof own.default !== "string" && all.some((one) => one.required && typeof one.default !== "string"),
      secret: all.some(({ secret }) => secret),
      choices: (lists[0] ?? []).filter((choice) => lists.every((list) => list.includes(choice))),
    };
  });
}

/** Whether whoever starts this job has to name the cluster. */
export function asksForCluster(job: Job | undefined): boolean {
  return (
    job !== undefined && !job.cluster && job.steps.some((step) => needsCluster(step) || step.target === "other-nodes")
  );
}

export function askedBy(job: Job, actions: readonly Action[], projects: readonly Schemas["Project"][]): Asked {
  const actionOf = (step: Schemas["Step"]) => actions.find(({ name }) => name === step.action);
  const used = job.steps.flatMap((step) => actionOf(step) ?? []);
  const isFromGit = (action: Action) =>
    action.type !== "sync-project" &&
    "project" in action &&
    projects.some(({ name, repository }) => name === action.project && repository);
  const hasPlaybook = used.some(({ type }) => type === "ansible");
  return {
    parameters: parametersOfJob(job, actions),
    cluster: asksForCluster(job),
    // An action that the person can't see is taken to need its host.
    node: job.steps.some((step) => ON_ITS_HOST.includes(step.target) && (!actionOf(step) || needsHost(actionOf(step)))),
    ref: job.refs?.length !== 0 && used.some(isFromGit),
    tags: hasPlaybook,
    check: hasPlaybook && !used.some(({ type }) => CHANGES_HOSTS.includes(type)),
  };
}

/** The request. It has only what is asked for and entered. */
export function requestFor(asked: Asked, start: Start): Schemas["JobRequest"] {
  const { values, cluster, node, tags, skipTags, check } = start;
  const given = Object.entries(values).filter(
    ([key, value]) => value !== "" && asked.parameters.some(({ name }) => name === key),
  );
  const ref = start.ref.trim();
  return {
    ...(given.length > 0 && { with: Object.fromEntries(given) }),
    ...(asked.cluster && cluster && { cluster }),
    ...(asked.node && node && { node }),
    ...(asked.ref && ref && { ref }),
    ...(asked.tags && tags.length > 0 && { tags }),
    ...(asked.tags && skipTags.length > 0 && { skip_tags: skipTags }),
    ...(asked.check && check && { check }),
  };
}

/** What is missing before the job can start, as a sentence; `null` if nothing is. */
export function lackOf(asked: Asked, { values, cluster, node }: Start): string | null {
  const lacking = asked.parameters.find(({ name, required }) => required && !values[name]);
  if (lacking) {
    return `Enter a value for ${lacking.name}.`;
  }
  return asked.cluster && !cluster ? "Choose the cluster." : asked.node && !node ? "Choose the host." : null;
}
