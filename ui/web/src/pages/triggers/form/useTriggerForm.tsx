import { useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { useSearchParams } from "react-router";
import { objects } from "../../../api/queries";
import { useRights } from "../../../api/rights";
import { useNames } from "../../../components/hooks/useNames";
import { errorWords } from "../../../components/parts";
import { missingIn } from "../../../lib/forms/missing";
import { type Path, withValue } from "../../../lib/forms/pointer";
import { mistakesInCall } from "../../../lib/jobs/form";
import { mistakesInSteps } from "../../../lib/schedules/form";
import { clustersOf, onlyCluster } from "../../../lib/triggers/clusters";
import { beginning, onCounter, onExpression } from "../../../lib/triggers/form/beginning";
import { byForm, conditionsOf, hasExpression } from "../../../lib/triggers/form/conditions";
import { conditionErrors, expressionErrors } from "../../../lib/triggers/form/errors";
import { begunWith, joined, type Parts, partsOf } from "../../../lib/triggers/form/parts";
import { hasSteps } from "../../../lib/triggers/form/rateLimits";
import { nameError } from "../../../lib/triggers/names";
import type { Edited } from "../../admin/edit/useEdit";
import { useObjectForm } from "../../admin/edit/useObjectForm";
import { useMeasures } from "./useMeasures";
import { useUnknown } from "./useUnknown";

/** The editor of an object, and the parts in which the form shows an expression. Clusters and counters must be read. */
export function useTriggerForm(given: Edited) {
  const { saved, fields } = given;
  const [params] = useSearchParams();
  const may = useRights();
  const clusters = useNames("cluster").filter((cluster) => may("admin", { cluster }));
  const counters = useQuery(objects("counter")).data ?? [];
  const actions = useQuery(objects("action")).data;
  const jobs = useQuery(objects("job")).data;
  const taken = useNames("trigger");
  const choices = { clusters, counters, mayWatchAll: may("admin") };
  const [begun] = useState(() => (saved || params.has("copy") ? null : beginning(Object.fromEntries(params), choices)));
  const edited = begun ? { ...given, start: begun, original: begun } : given;
  const [isChecked, setChecked] = useState(false);
  const base = useObjectForm(edited, { placeOf: (name) => `/triggers/${encodeURIComponent(name)}` });
  const { value, setValue } = base.edit;
  const set = (path: Path, next: unknown) => setValue((before) => withValue(before, path, next) as typeof value);
  const { clusters: chosen, cluster } = value;
  const watched = { cluster: String(cluster ?? ""), clusters: Array.isArray(chosen) ? chosen.map(String) : null };

  // The parts stay as they were typed, also without a threshold, until the expression is changed in another way.
  const [typed, setTyped] = useState(() => {
    const expr = String(begun?.["expr"] ?? "");
    return begun && { expr, parts: begunWith(expr) };
  });
  const expr = String(value["expr"] ?? "");
  const parts = hasExpression(value) ? (typed?.expr === expr ? typed.parts : partsOf(expr)) : null;
  const measured = useMeasures({
    parts,
    conditions: conditionsOf(value).filter(({ counter }) => counters.some(({ name }) => name === counter)),
    aggregate: value["aggregate"],
    clusters: clustersOf(watched),
  });
  const unknown = useUnknown(expr, measured);
  // The fields of the form that is not chosen. They come back with it.
  const [aside, setAside] = useState<typeof value | null>(null);

  const ofConditions = parts ? expressionErrors(value, parts) : conditionErrors(value, counters);
  const wrong = new Map([
    ...missingIn(
      fields.filter(({ name }) => name !== "when"),
      value,
    ),
    ...mistakesInSteps(value, actions),
    ...[...mistakesInCall(value, jobs, actions)].filter(([pointer]) => pointer !== "/cluster"),
    ...ofConditions,
  ]);
  const isStored = saved || base.save.isPending || base.save.isSuccess;
  const isRenamed = saved && value["name"] !== saved.name;
  const badName = isRenamed
    ? "A trigger can't be renamed. Use Copy."
    : !isStored && nameError(String(value["name"] ?? ""), taken);
  if (badName) {
    wrong.set("/name", badName);
  }
  // After the first attempt to save, each error is shown for as long as it is true.
  const errors = new Map([...base.unsaved, ...(isChecked ? wrong : [])]);
  return {
    ...base,
    state: { ...base.state, errors },
    lacking: isChecked ? wrong.size : 0,
    submit: () => {
      setChecked(true);
      base.submit(wrong);
    },
    undo: () => {
      setTyped(null);
      setAside(null);
      base.undo();
    },
    edited,
    value,
    ...choices,
    /** The clusters that it watches. */
    watched: clustersOf(watched),
    cluster: watched.cluster,
    conditions: conditionsOf(value),
    /** `null` if it has conditions on counters. */
    parts,
    measured,
    unknown,
    /** That of what the expression measures, if it is known. */
    unit: (parts?.measured === params.get("query") && params.get("unit")) || measured.measures?.[0]?.unit || "",
    isDirty: base.edit.isDirty,
    /** The first thing that keeps it from being tested. */
    obstacle: [...ofConditions.values()][0],
    isTestable: ofConditions.size === 0,
    /** Whether it has steps, and lacks nothing but perhaps its name. */
    areStepsTestable: hasSteps(value) && [...wrong.keys()].every((pointer) => pointer === "/name"),
    set,
    setParts: (next: Parts) => {
      setTyped({ expr: joined(next), parts: next });
      set(["expr"], joined(next));
    },
    /** Changes from an expression to conditions on counters, or back. */
    switchForm: () => {
      const { shared, own } = byForm(value);
      const on = { cluster: onlyCluster(watched) };
      if (!parts && !aside) {
        setTyped({ expr: "", parts: begunWith("") });
      }
      setValue({ ...shared, ...(aside ?? (parts ? onCounter(on, choices) : onExpression(on, choices))) });
      setAside(own);
    },
    /** The first error at a pointer or below it. */
    errorAt: (pointer: string) => {
      return errorWords([...errors].find(([at]) => `${at}/`.startsWith(`${pointer}/`))?.[1]);
    },
  };
}

export type TriggerFormState = ReturnType<typeof useTriggerForm>;
