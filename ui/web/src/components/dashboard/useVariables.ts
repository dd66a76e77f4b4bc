import { type UseQueryOptions, type UseQueryResult, useQueries } from "@tanstack/react-query";
import { useMemo, useState } from "react";
import { instantQuery, labelValues, type Result } from "../../api/promql";
import { parameterOf } from "../../lib/dashboards/paths";
import type { Variable } from "../../lib/dashboards/types";
import { isSameLookup, type Lookup, optionsIn, type Resolved, resolveVariables } from "../../lib/dashboards/variables";
import type { Range } from "../../lib/graphs/range";
import { countText } from "../../lib/graphs/value";

const VALUES_MAX = 50_000;
const TOO_MANY = new Error(`It has more than ${countText(VALUES_MAX)} values. Give it a narrower selector.`);

function answersOf(results: UseQueryResult<string[]>[]) {
  return results.map(({ data, error }) => (data && data.length > VALUES_MAX ? TOO_MANY : (data ?? error ?? undefined)));
}

/** A variable without options is read again soon: its first samples may be on their way. */
function readingOf({ label, selector, query }: Lookup, range: Range) {
  const limit = VALUES_MAX + 1;
  const pause = (found: unknown[] | undefined) => (found?.length === 0 ? 5000 : 60_000);
  const options = query
    ? {
        ...instantQuery(query, { range, limit }),
        select: ({ series }: Result) => optionsIn(series, label),
        refetchInterval: ({ state }: { state: { data?: Result } }) => pause(state.data?.series),
      }
    : {
        ...labelValues(label, { match: selector || undefined, range, limit }),
        refetchInterval: ({ state }: { state: { data?: string[] } }) => pause(state.data),
      };
  // Both give a list of texts, but they cache answers of different types.
  return options as unknown as UseQueryOptions<string[]>;
}

/** Reads the options of variables, each after those that it depends on. `params` has the chosen values. */
export function useVariables(variables: Variable[], params: URLSearchParams, range: Range): Resolved {
  const [lookups, setLookups] = useState<Lookup[]>([]);
  const answers = useQueries({
    queries: lookups.map((lookup) => readingOf(lookup, range)),
    combine: answersOf,
  });
  const resolved = useMemo(
    () =>
      resolveVariables(
        variables,
        (name) => params.getAll(parameterOf(name)),
        (lookup) => answers[lookups.findIndex((one) => isSameLookup(one, lookup))],
      ),
    [variables, params, answers, lookups],
  );
  if (JSON.stringify(resolved.lookups) !== JSON.stringify(lookups)) {
    setLookups(resolved.lookups);
  }
  return resolved;
}
