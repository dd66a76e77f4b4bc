import { useCallback, useEffect, useState } from "react";
import { useSearchParams } from "react-router";

/** The query string, and a function that changes parts of it. An empty value removes its part. */
export function useQueryString() {
  const [params, setParams] = useSearchParams();
  const change = useCallback(
    (changes: Record<string, string | null>, replace = false) => {
      // `params` is that of the last render, so the second of two quick changes would undo the first.
      const next = new URLSearchParams(location.search);
      for (const [key, value] of Object.entries(changes)) {
        if (value) {
          next.set(key, value);
        } else {
          next.delete(key);
        }
      }
      setParams(next, { replace });
    },
    [setParams],
  );
  return { params, change };
}

/** The filters of a list, which are kept in the query string by these names. */
export function useFilter(names: string[], replace = false) {
  const { params, change } = useQueryString();
  const filter = Object.fromEntries(names.map((name) => [name, params.get(name) ?? undefined]));
  const set = (name: string, value: string | null) => change({ [name]: value }, replace);
  return { filter, set, change };
}

/** How long somebody must have stopped typing before the search begins, in ms. */
const PAUSE_MS = 300;

/** The `search` of the query string, and the text of its input: what is typed becomes the search after a pause. */
export function useTypedSearch() {
  const { params, change } = useQueryString();
  const search = params.get("search") ?? "";
  const [typed, setTyped] = useState(search);
  useEffect(() => setTyped(search), [search]);
  useEffect(() => {
    const timer = setTimeout(() => typed !== search && change({ search: typed }, true), PAUSE_MS);
    return () => clearTimeout(timer);
  }, [typed, search, change]);
  return { search, typed, setTyped };
}
