import { type Document, KINDS, type Kind } from "../../api/kinds";
import { LABELLED } from "../fleet/fleet";
import { ADD_HOSTS, addJvmPath } from "../setup/paths";
import { pathWith, projectPath, SET_UP_SCALING, scalingPath } from "./paths";

export interface NextStep {
  text: string;
  to: string;
  /** The kind that this step creates. Only people who may do that are offered it. */
  creates?: Kind;
  /** The fields that the next form begins with. */
  start?: Record<string, unknown>;
}

function create(kind: Kind, text: string, start: Record<string, unknown> = {}): NextStep {
  return { text, to: `/admin/${KINDS[kind].path}/+new`, creates: kind, start };
}

/** What people usually do after they have created this object, the most likely step first. */
export function nextSteps(kind: Kind, object: Document): NextStep[] {
  return [...ownSteps(kind, object), create(kind, "Add another")];
}

function ownSteps(kind: Kind, object: Document): NextStep[] {
  const { name } = object;
  const inPath = encodeURIComponent(name);
  switch (kind) {
    case "cluster":
      return [
        { text: "Add hosts", to: `${ADD_HOSTS}?cluster=${inPath}`, creates: "ssh-profile" },
        create("counter", "Add a counter", { clusters: [name] }),
      ];
    case "ssh-profile":
      return [create("node", "Add a host with it", { ssh_profile: name })];
    case "jvm-profile":
      return [{ text: "Choose hosts for it", to: addJvmPath({ profile: name }) }];
    case "ec2-profile":
    case "machine-profile":
      return [
        { text: "Set up scaling with it", to: `${SET_UP_SCALING}?source=${kind}/${inPath}`, creates: "action" },
        create("action", "Add an action that launches hosts", { type: "deploy-node", [kind.replace("-", "_")]: name }),
      ];
    case "node":
      return [{ text: "See its graphs", to: `/hosts/${inPath}` }];
    case "counter":
      return counterSteps(object);
    case "scaling-policy":
      return [{ text: "See what it decides", to: scalingPath(String(object["cluster"])) }];
    case "project":
      return [{ text: "See its scripts", to: projectPath(name) }];
    case "group":
      return [create("user", "Add a user to it", { groups: [name], role: undefined })];
    default:
      return [];
  }
}

function counterSteps({ name, type, parse, clusters }: Document): NextStep[] {
  if (type === "peers") {
    return [{ text: "See its graphs", to: "/peers" }];
  }
  if (LABELLED.includes(String(type)) || parse === "metrics") {
    return [{ text: "Explore its metrics", to: "/monitor" }];
  }
  const cluster = (clusters as string[]).find((one) => one !== "*");
  const place = { cluster, counter: name };
  return [
    { text: "See its graph", to: pathWith("/monitor", { ...place, from: "-5m" }) },
    { text: "Alert on it", to: pathWith("/admin/triggers/+new", place), creates: "trigger" },
  ];
}
