import { useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { useSearchParams } from "react-router";
import { ApiError } from "../../../api/client";
import { objects } from "../../../api/queries";
import { useRights } from "../../../api/rights";
import { useNames } from "../../../components/hooks/useNames";
import { Words } from "../../../components/parts";
import { missingIn } from "../../../lib/forms/missing";
import { type Path, withValue } from "../../../lib/forms/pointer";
import { mistakesIn } from "../../../lib/schedules/form";
import { beginning, NEW_QUERY } from "../../../lib/triggers/form/beginning";
import { conditionErrors } from "../../../lib/triggers/form/errors";
import { conditionsOf, ownQueries, type Queries, type Query } from "../../../lib/triggers/form/queries";
import { freeName, nameError } from "../../../lib/triggers/names";
import type { Edited } from "../../admin/edit/useEdit";
import { useObjectForm } from "../../admin/edit/useObjectForm";
import { store } from "./store";

const NONE: Queries = new Map();
const RENAMED = { pointer: "/name", detail: "A trigger can't be renamed. Use Copy." };

/** The editor of an object, and besides the trigger the expressions of its conditions. Clusters and counters must be read. */
export function useTriggerForm(given: Edited) {
  const { saved, fields } = given;
  const [params] = useSearchParams();
  const may = useRights();
  const clusters = useNames("cluster").filter((cluster) => may("admin", { cluster }));
  const counters = useQuery(objects("counter")).data ?? [];
  const actions = useQuery(objects("action")).data;
  const taken = useNames("trigger");
  const [begun] = useState(() =>
    saved || params.has("copy") ? null : beginning(Object.fromEntries(params), clusters, counters),
  );
  const edited = begun ? { ...given, start: begun.value, original: begun.value } : given;
  const [typed, setTyped] = useState(NONE);
  const [isChecked, setChecked] = useState(false);
  const queries: Queries = new Map([...(saved ? ownQueries(saved, counters) : (begun?.queries ?? NONE)), ...typed]);
  const base = useObjectForm(edited, {
    store: (sent, version) =>
      saved && sent["name"] !== saved.name
        ? Promise.reject(new ApiError({ status: 422, errors: [RENAMED] }))
        : store(sent, version, queries),
    placeOf: (name) => `/triggers/${encodeURIComponent(name)}`,
    isDirty: typed.size > 0,
  });
  const { value, setValue } = base.edit;

  const ofConditions = conditionErrors(value, queries, counters);
  const wrong = new Map([
    ...missingIn(
      fields.filter(({ name }) => name !== "when"),
      value,
    ),
    ...[...mistakesIn(value, actions)].filter(([pointer]) => pointer.startsWith("/steps/")),
    ...ofConditions,
  ]);
  const isStored = saved || base.save.isPending || base.save.isSuccess;
  const badName = !isStored && nameError(String(value["name"] ?? ""), taken);
  if (badName) {
    wrong.set("/name", badName);
  }
  // After the first attempt to save, each error is shown for as long as it is true.
  const errors = new Map([...base.unsaved, ...(isChecked ? wrong : [])]);
  const setQuery = (name: string, query: Query) => {
    setTyped((before) => new Map(before).set(name, query));
    if (base.save.isError) {
      base.save.reset();
    }
  };
  return {
    ...base,
    state: { ...base.state, errors },
    lacking: isChecked ? wrong.size : 0,
    submit: () => {
      setChecked(true);
      base.submit(wrong);
    },
    undo: () => {
      setTyped(NONE);
      base.undo();
    },
    edited,
    value,
    clusters,
    counters,
    queries,
    cluster: String(value["cluster"] ?? ""),
    conditions: conditionsOf(value),
    isDirty: base.edit.isDirty || typed.size > 0,
    hasTypedQuery: typed.size > 0,
    /** The first thing that keeps it from being tested. */
    obstacle: [...ofConditions.values()][0],
    isTestable: ofConditions.size === 0,
    set: (path: Path, next: unknown) => setValue((before) => withValue(before, path, next) as typeof value),
    setQuery,
    /** Returns the name by which a condition reads it. */
    addQuery: (query: Query) => {
      const name = freeName(NEW_QUERY, [...queries.keys(), ...counters.map((one) => one.name)], "_");
      setQuery(name, query);
      return name;
    },
    /** The first error at a pointer or below it. */
    errorAt: (pointer: string) => {
      const text = [...errors].find(([at]) => `${at}/`.startsWith(`${pointer}/`))?.[1];
      return text && <Words text={text} />;
    },
  };
}

export type TriggerFormState = ReturnType<typeof useTriggerForm>;
