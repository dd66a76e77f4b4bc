import { Button } from "@mantine/core";
import type { ReactNode } from "react";
import { client } from "../../api/queries";
import { Icon } from "../../components/Icon";
import type { Range } from "../../lib/graphs/range";
import { QUERIES_MAX, type Query } from "../../lib/promql/address";
import { letterOf } from "../../lib/promql/names";
import { QueryRow } from "./QueryRow";
import { useDrafts } from "./useDrafts";

/** The inputs, above a bar with `children`. The drafts are kept here, so that typing draws no graph or table again. */
export function QueryRows({ queries, range, children }: { queries: Query[]; range: Range; children: ReactNode }) {
  const { drafts, setDrafts, run, isCut } = useDrafts(queries);
  const id = Math.max(...drafts.map((one) => one.id)) + 1;
  const rows = drafts.map((draft, at) => (
    <QueryRow
      key={draft.id}
      letter={letterOf(at)}
      draft={draft}
      range={range}
      onType={(next) => setDrafts(drafts.with(at, next))}
      onDone={(next) => run(drafts.with(at, next))}
      onRun={() => run(drafts) || void client.invalidateQueries({ queryKey: ["samples"] })}
      onCopy={drafts.length < QUERIES_MAX ? () => run(drafts.toSpliced(at + 1, 0, { ...draft, id })) : undefined}
      onRemove={() => run(drafts.length > 1 ? drafts.toSpliced(at, 1) : [{ id, expr: "" }])}
    />
  ));
  return (
    <>
      {rows}
      {isCut && <p className="plot-note">Only the first {QUERIES_MAX} queries of this address are shown.</p>}
      {children && (
        <div className="bar">
          <Button
            leftSection={<Icon name="plus" size={14} />}
            disabled={drafts.length >= QUERIES_MAX}
            onClick={() => setDrafts([...drafts, { id, expr: "" }])}
          >
            Add query
          </Button>
          {children}
        </div>
      )}
    </>
  );
}
