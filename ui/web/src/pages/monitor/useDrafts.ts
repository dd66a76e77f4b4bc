import { useEffect, useRef, useState } from "react";
import { useSearchParams } from "react-router";
import { QUERIES_MAX, type Query, queriesIn, withQueries } from "../../lib/promql/address";
import { COUNTER_KEYS } from "../../lib/promql/explored";

export type Draft = Query & { id: number };

function numbered(queries: readonly Query[]): Draft[] {
  return (queries.length > 0 ? queries : [{ expr: "" }]).map((one, id) => ({ ...one, id }));
}

function keyOf(queries: readonly Query[]): string {
  return String(withQueries(new URLSearchParams(), numbered(queries)));
}

/** The queries as they stand in the inputs. `run` puts them into the address, and only then are they drawn. */
export function useDrafts(queries: readonly Query[]) {
  const [params, setParams] = useSearchParams();
  const [drafts, setDrafts] = useState(() => numbered(queries));
  const key = keyOf(queries);
  // The address follows a moment later. It must not undo what was typed since.
  const written = useRef(key);
  useEffect(() => {
    if (key !== written.current) {
      written.current = key;
      setDrafts(numbered(queriesIn(new URLSearchParams(key))));
    }
  }, [key]);
  /** Returns whether the queries have changed. */
  const run = (next: Draft[]): boolean => {
    setDrafts(next);
    const isNew = keyOf(next) !== written.current;
    if (isNew) {
      written.current = keyOf(next);
      const address = withQueries(params, next);
      // With `only`, a series that was shown alone would hide those of a new query.
      for (const key of ["only", ...COUNTER_KEYS]) {
        address.delete(key);
      }
      setParams(address);
    }
    return isNew;
  };
  return { drafts, setDrafts, run, isCut: params.getAll("q").length > QUERIES_MAX };
}
