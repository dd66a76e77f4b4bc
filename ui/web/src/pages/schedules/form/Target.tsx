import { Select } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { useRef } from "react";
import type { Schemas } from "../../../api/client";
import { selectedNodes } from "../../../api/queries";
import { NameField } from "../../../components/form/NameField";
import { useNames } from "../../../components/hooks/useNames";
import { useSettled } from "../../../components/hooks/useSettled";
import { Words } from "../../../components/parts";
import { valueAt } from "../../../lib/forms/pointer";
import { isFlat } from "../../../lib/forms/variants";
import { plural } from "../../../lib/graphs/value";
import {
  choiceOf,
  choosesHosts,
  hasVariables,
  isConfined,
  needsCluster,
  needsHost,
  type Step,
  stepsOf,
} from "../../../lib/schedules/form";
import { errorAt, Inputs, type Parts, setAt } from "./inputs";

const NAMED_MAX = 8;

/** What the steps belong to, if not to a schedule. */
export interface Owner {
  /** A trigger has its cluster already, and may have no steps. */
  isTrigger?: boolean;
  /** Whether it fires for each host, so that a step can run there. */
  hasFiringHost?: boolean;
  /** A job has an input of its own for the cluster, and its start may name a host. */
  isJob?: boolean;
}

const CHOICES = [
  { value: "firing-node", label: "The host that fired", target: "firing-node" },
  { value: "other-nodes", label: "All but the host that fired", target: "other-nodes" },
  { value: "node", label: "The host that it is run for", target: "node" },
  { value: "cluster", label: "All hosts of the cluster", target: "cluster" },
  { value: "last-node", label: "The newest host of the cluster", target: "last-node" },
  { value: "host", label: "One host", target: { node: "" } },
  { value: "selector", label: "Hosts by labels or names", target: {} },
  { value: "all", label: "All hosts", target: { nodes: ["*"] } },
  { value: "none", label: "No host", target: undefined },
];

interface Props extends Parts, Owner {
  step: Step;
  action: Schemas["Action"] | undefined;
  /** Whether it runs on the hosts of its job if it has no target. */
  hasDefault: boolean;
}

/** Chooses the hosts of the step at `path`. */
export function Target(props: Props) {
  const { step, action, hasDefault, fields, path, state, isTrigger, isJob, hasFiringHost } = props;
  const isUpToScript = choosesHosts(action);
  const clusters = useNames("cluster");
  const place = [...path, "target"];
  const choice = choiceOf(step.target);
  const unfit = [
    ...(isJob ? [] : ["node"]),
    ...(hasFiringHost || isJob ? [] : ["firing-node", "other-nodes"]),
    ...(hasDefault ? ["cluster"] : (!step.action || needsHost(action)) && !isUpToScript ? ["none"] : []),
  ];
  const offered = CHOICES.filter(({ value }) => value === choice || !unfit.includes(value));
  const withoutTarget = hasDefault
    ? "The hosts of the job"
    : isUpToScript
      ? "Hosts that the script chooses"
      : !step.action && "Not chosen yet";
  const aside = useRef(new Map<string | null, unknown>());
  const choose = (next: string | null) => {
    aside.current.set(choice, step.target);
    setAt(state, place, aside.current.get(next) ?? CHOICES.find(({ value }) => value === next)?.target);
  };
  const field = fields.find(({ name }) => name === "target");
  const selector = field?.type === "variants" ? field.shapes.find(isFlat) : undefined;
  return (
    <>
      <Select
        label="Runs on"
        allowDeselect={false}
        data={offered.map(({ value, label }) => ({
          value,
          label: (value === "none" && withoutTarget) || label,
        }))}
        value={choice}
        error={errorAt(state, place)}
        onChange={choose}
      />
      {needsCluster(step) && !isTrigger && !isJob && (
        <Select
          label={stepsOf(state.value).filter(needsCluster).length > 1 ? "Cluster (the same for all steps)" : "Cluster"}
          required
          searchable
          allowDeselect={false}
          placeholder="Choose a cluster"
          nothingFoundMessage="No such cluster"
          data={clusters}
          value={String(state.value["cluster"] ?? "") || null}
          error={errorAt(state, ["cluster"])}
          onChange={(name) => setAt(state, ["cluster"], name ?? undefined)}
        />
      )}
      {choice === "host" && (
        <NameField
          kind="node"
          label="Host"
          required
          value={String(valueAt(step.target, ["node"]) ?? "")}
          error={errorAt(state, [...place, "node"])}
          onChange={(node) => setAt(state, place, { node })}
        />
      )}
      {choice === "selector" && selector && (
        <div className="whole">
          <Inputs fields={selector.fields} path={place} state={state} />
        </div>
      )}
    </>
  );
}

/** Which hosts a target has at present, if it may have several and an action of this `type` runs on each. */
export function Reach({
  target,
  cluster,
  type,
}: {
  target: Step["target"];
  cluster: unknown;
  type: string | undefined;
}) {
  const isSelector = typeof target === "object" && choiceOf(target) !== "host";
  const own = isSelector && isConfined(target) ? { ...target, cluster } : isSelector && target;
  const parts = Object.entries((target === "cluster" ? { cluster } : own) || {}).filter(([, value]) => value);
  const selector = Object.fromEntries(parts.map(([name, value]) => [name, String(value)]));
  const text = JSON.stringify(selector);
  const isSettled = useSettled(text) === text;
  const isShown = parts.length > 0 && !hasVariables(target) && type !== "deploy-node" && type !== "remove-node";
  const { data, error } = useQuery({ ...selectedNodes(selector), enabled: isShown && isSettled });
  return (
    isShown && (
      <p className="small quiet" role="status" style={{ minHeight: "1.5em" }}>
        {error && (
          <span className="field-error">
            <Words text={error.message} />
          </span>
        )}
        {data?.count === 0 && <span style={{ color: "var(--pending)" }}>At present no host fits.</span>}
        {data &&
          data.count > 0 &&
          `At present ${plural(data.count, "host")}: ${data.nodes.slice(0, NAMED_MAX).join(", ")}${data.count > NAMED_MAX ? ", …" : ""}`}
      </p>
    )
  );
}
