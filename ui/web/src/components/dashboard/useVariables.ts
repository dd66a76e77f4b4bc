import { type UseQueryResult, useQueries } from "@tanstack/react-query";
import { useMemo, useState } from "react";
import { labelValues } from "../../api/promql";
import { parameterOf } from "../../lib/dashboards/paths";
import type { Variable } from "../../lib/dashboards/types";
import { type Lookup, type Resolved, resolveVariables } from "../../lib/dashboards/variables";
import type { Range } from "../../lib/graphs/range";
import { countText } from "../../lib/graphs/value";

const VALUES_MAX = 50_000;
const TOO_MANY = new Error(`It has more than ${countText(VALUES_MAX)} values. Give it a narrower selector.`);

function answersOf(results: UseQueryResult<string[]>[]) {
  return results.map(({ data, error }) => (data && data.length > VALUES_MAX ? TOO_MANY : (data ?? error ?? undefined)));
}

/** Reads the options of variables, each after those that it depends on. `params` has the chosen values. */
export function useVariables(variables: Variable[], params: URLSearchParams, range: Range): Resolved {
  const [lookups, setLookups] = useState<Lookup[]>([]);
  const answers = useQueries({
    queries: lookups.map(({ label, selector }) => ({
      ...labelValues(label, { match: selector || undefined, range, limit: VALUES_MAX + 1 }),
      refetchInterval: ({ state }: { state: { data?: string[] } }) => (state.data?.length === 0 ? 5000 : 60_000),
    })),
    combine: answersOf,
  });
  const resolved = useMemo(
    () =>
      resolveVariables(
        variables,
        (name) => params.getAll(parameterOf(name)),
        ({ label, selector }) => answers[lookups.findIndex((one) => one.label === label && one.selector === selector)],
      ),
    [variables, params, answers, lookups],
  );
  if (JSON.stringify(resolved.lookups) !== JSON.stringify(lookups)) {
    setLookups(resolved.lookups);
  }
  return resolved;
}
