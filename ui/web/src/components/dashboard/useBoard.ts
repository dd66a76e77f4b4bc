import { useEffect, useMemo, useState } from "react";
import { useLocation, useSearchParams } from "react-router";
import { parameterOf } from "../../lib/dashboards/paths";
import type { Dashboard } from "../../lib/dashboards/types";
import { dependentsOf, type Resolved } from "../../lib/dashboards/variables";
import { currentPage } from "../../lib/plane/basePath";
import { useView } from "../graph/view";
import { useVariables } from "./useVariables";

export type View = ReturnType<typeof useView>;

/** What all panels of a dashboard share. */
export interface Board {
  view: View;
  variables: Resolved;
  /** The cluster of a trigger that is made from a panel, if it is known. */
  cluster: string | undefined;
}

export interface BoardWithChoice extends Board {
  choose: (variable: string, values: string[]) => void;
}

function withValues(params: URLSearchParams, changes: [string, string[]][]): URLSearchParams {
  const next = new URLSearchParams(params);
  for (const [name, values] of changes) {
    next.delete(parameterOf(name));
    for (const value of values) {
      next.append(parameterOf(name), value);
    }
  }
  return next;
}

/** The time range and the variables of a dashboard, as the address has them. */
export function useBoard(dashboard: Dashboard): BoardWithChoice {
  const view = useView({ from: `-${dashboard.range ?? "1h"}`, to: "now" });
  const [params, setParams] = useSearchParams();
  // If its parent changes, a variable keeps its value only if that is still an option. Defaults behave just so.
  const [kept, setKept] = useState<ReadonlyMap<string, string[]>>(new Map());
  const declared = useMemo(
    () => (dashboard.variables ?? []).map((one) => ({ ...one, default: kept.get(one.name) ?? one.default })),
    [dashboard.variables, kept],
  );
  const variables = useVariables(declared, params, view.range);
  const choose = (name: string, values: string[]) => {
    const dependents = dependentsOf(name, declared);
    const had = dependents.filter((one) => params.has(parameterOf(one)));
    setKept(new Map(had.map((one) => [one, params.getAll(parameterOf(one))])));
    setParams(withValues(params, [[name, values], ...dependents.map((one): [string, string[]] => [one, []])]));
  };
  const clusters = variables.bindings.get(declared.find(({ label }) => label === "cluster")?.name ?? "")?.values;
  return { view, variables, choose, cluster: clusters?.length === 1 ? clusters[0] : (dashboard.cluster ?? undefined) };
}

/** Writes values that nobody chose into the address, too. A link then shows the same host after others were added. */
export function useValuesInAddress({ states }: Resolved): void {
  const [params, setParams] = useSearchParams();
  const { pathname, search } = useLocation();
  useEffect(() => {
    const missing = states.filter(
      ({ variable, chosen }) => !variable.hidden && chosen[0] && !params.has(parameterOf(variable.name)),
    );
    // While the next page is loading, the browser's address is ahead of this one's.
    if (missing.length > 0 && currentPage() === pathname + search) {
      setParams(
        withValues(
          params,
          missing.map(({ variable, chosen }) => [variable.name, chosen]),
        ),
        { replace: true },
      );
    }
  }, [states, params, setParams, pathname, search]);
}
