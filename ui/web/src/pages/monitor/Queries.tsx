import { Button, Select } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { objects } from "../../api/queries";
import { GraphButtons } from "../../components/graph/GraphMenu";
import { QueryPlot, useQueryLines } from "../../components/graph/QueryGraph";
import { RangeBar } from "../../components/graph/RangeBar";
import { useHiddenInAddress } from "../../components/graph/useHiddenInAddress";
import { movesOf, useView } from "../../components/graph/view";
import { Icon } from "../../components/Icon";
import { Head } from "../../components/parts";
import { unitsOf } from "../../lib/fleet/fleet";
import type { Range } from "../../lib/graphs/range";
import { UNITS } from "../../lib/graphs/value";
import { QUERIES_MAX, queriesIn } from "../../lib/promql/address";
import { likelyTitle, likelyUnit } from "../../lib/promql/builder";
import { letterOf } from "../../lib/promql/names";
import { parseSpan, spanText } from "../../lib/time";
import { Examples } from "./Examples";
import { Modes } from "./Modes";
import "./Queries.css";
import { useQueryString } from "../../components/hooks/useQueryString";
import { QueryRow } from "./QueryRow";
import { QueryTables } from "./QueryTables";
import { useDrafts } from "./useDrafts";

const COMPARED = {
  "": "No comparison",
  "1h": "Beside an hour ago",
  "1d": "Beside a day ago",
  "7d": "Beside a week ago",
};
const STACKS = { "": "Lines", normal: "Stacked", percent: "Stacked to 100 %" };
const NO_UNIT = "none";
const UNIT_TEXTS = {
  [NO_UNIT]: "No unit",
  ...Object.fromEntries(UNITS.map((one) => [one, one])),
  ratio: "0 to 1 as %",
};

/** Several queries on one graph. The address holds all of it. */
export function Queries() {
  const view = useView();
  const { params, range } = view;
  const queries = queriesIn(params).slice(0, QUERIES_MAX);
  const exprs = queries.map((one) => one.expr).filter((expr) => expr.trim());
  const likely = likelyUnit(exprs, unitsOf(useQuery(objects("counter")).data ?? []));
  const unit = params.get("unit") === NO_UNIT ? "" : params.get("unit") || likely;
  const stack = (["normal", "percent"] as const).find((one) => one === params.get("stack"));
  const ago = parseSpan(params.get("compare") ?? "") ?? 0;
  const moves = movesOf(view);
  const read = useQueryLines({ ...moves, queries, ago, enabled: exprs.length > 0 });
  const hiding = useHiddenInAddress(read.lines.labels);
  const title = likelyTitle(exprs);
  return (
    <>
      <Head title="Explore" actions={<RangeBar range={range} refresh={view.refresh} change={view.change} />} />
      <Modes shown="query" />
      <div className="stack">
        <Rows range={range} onAgain={() => void read.query.refetch()}>
          <Setting
            name="compare"
            label="Compare"
            texts={COMPARED}
            other={ago ? `Beside ${spanText(ago)} ago` : COMPARED[""]}
          />
          <Setting name="stack" label="Stacking" texts={STACKS} other={STACKS[""]} />
          <Setting name="unit" label="Unit" texts={{ "": "Automatic unit", ...UNIT_TEXTS }} other={unit} />
          <div className="row push">
            <GraphButtons title={title} queries={queries} unit={unit} range={range} stack={stack} />
          </div>
        </Rows>
        {exprs.length === 0 ? (
          <Examples range={range} />
        ) : (
          <div className="card graph">
            <QueryPlot
              {...moves}
              {...hiding}
              read={read}
              title={title}
              unit={unit}
              stack={stack}
              height={340}
              legend="tall"
              nothing="No series match in this range."
            />
          </div>
        )}
      </div>
      {exprs.length > 0 && <QueryTables {...moves} queries={queries} lines={read.lines} unit={unit} />}
    </>
  );
}

/** The inputs, above a bar with `children`. The drafts are kept here, so that typing draws no graph or table again. */
function Rows({ range, onAgain, children }: { range: Range; onAgain: () => void; children: ReactNode }) {
  const { drafts, setDrafts, run, isCut } = useDrafts();
  const id = Math.max(...drafts.map((one) => one.id)) + 1;
  const rows = drafts.map((draft, at) => (
    <QueryRow
      key={draft.id}
      letter={letterOf(at)}
      draft={draft}
      range={range}
      onType={(next) => setDrafts(drafts.with(at, next))}
      onDone={(next) => run(drafts.with(at, next))}
      onRun={() => run(drafts) || onAgain()}
      onCopy={drafts.length < QUERIES_MAX ? () => run(drafts.toSpliced(at + 1, 0, { ...draft, id })) : undefined}
      onRemove={() => run(drafts.length > 1 ? drafts.toSpliced(at, 1) : [{ id, expr: "" }])}
    />
  ));
  return (
    <>
      {rows}
      {isCut && <p className="plot-note">Only the first {QUERIES_MAX} queries of this address are shown.</p>}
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
    </>
  );
}

/** Chooses a parameter of the address. `other` is the text for a value that the list lacks. */
function Setting({
  name,
  label,
  texts,
  other,
}: {
  name: string;
  label: string;
  texts: Record<string, string>;
  other: string;
}) {
  const { params, change } = useQueryString();
  const value = params.get(name) ?? "";
  const data = Object.entries(Object.hasOwn(texts, value) ? texts : { ...texts, [value]: other }).map(
    ([key, text]) => ({ value: key, label: text }),
  );
  return (
    <Select
      size="xs"
      w={156}
      aria-label={label}
      data={data}
      value={value}
      onChange={(next) => change({ [name]: next })}
    />
  );
}
