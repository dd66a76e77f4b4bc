import { Link } from "react-router";
import type { Schemas } from "../../api/client";
import { plural } from "../../lib/graphs/value";
import { runState } from "../../lib/runs/questions";
import { causeText, failuresText, isTerminal, placeText, stepText, tasksOf } from "../../lib/runs/runs";
import { Badge, When } from "../parts";
import { type Column, Table } from "../Table";
import { Took } from "./Took";
import { useLost } from "./useLost";

type Run = Schemas["Run"];

export function RunTable({ label, items }: { label: string; items: Run[] }) {
  const lostIn = useLost(items);
  return <Table label={label} items={items} id={(run) => run.id} columns={runColumns(lostIn)} />;
}

const runColumns = (lostIn: ReturnType<typeof useLost>): Column<Run>[] => [
  {
    title: "Run",
    cell: (run) => (
      <Link to={isTerminal(run) ? `/sessions/${run.id}` : `/runs/${run.id}`}>
        <span className="quiet num">#{run.id}</span> {stepText(run)}
      </Link>
    ),
  },
  { title: "State", tight: true, cell: (run) => <Badge state={runState(run)} /> },
  { title: "Where", cell: placeText },
  {
    title: "Tasks",
    minor: true,
    cell: (run) => {
      const { total, ended, failed } = tasksOf(run);
      return (
        <span className="num">
          {ended === total ? plural(total, "task") : `${ended} of ${total} ended`}
          {failed > 0 && <span style={{ color: "var(--firing)" }}> · {failuresText(failed, lostIn(run.id))}</span>}
        </span>
      );
    },
  },
  { title: "Started by", minor: true, cell: (run) => <span className="quiet">{causeText(run.cause)}</span> },
  { title: "Took", minor: true, number: true, cell: (run) => <Took begin={run.created} end={run.finished} /> },
  { title: "Started", tight: true, cell: (run) => <When at={run.created} /> },
];
