import { useInfiniteQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import type { Schemas } from "../../api/client";
import { pages } from "../../api/queries";
import { taskState } from "../../lib/runs/questions";
import { hostText } from "../../lib/runs/runs";
import { useFilter } from "../hooks/useQueryString";
import { Pick } from "../Pick";
import { Badge, Empty, Loaded, When } from "../parts";
import { ShowMore } from "../ShowMore";
import { type Column, Table } from "../Table";
import { Took } from "./Took";

type Task = Schemas["Task"];

const STATES = ["queued", "assigned", "running", "succeeded", "failed", "timed-out", "lost", "cancelled"];

/** The tasks of a run or a peer. The address can narrow them further. */
export function TaskTable(own: { run?: string }) {
  const { filter, set } = useFilter(["state", "node", "peer", "action"], true);
  const query = useInfiniteQuery(pages<Task>("task", { ...filter, ...own }));
  return (
    <div className="stack">
      <Pick label="State" data={STATES} value={filter["state"]} onPick={(state) => set("state", state)} />
      <Loaded query={query}>
        {(items) =>
          items.length === 0 ? (
            <Empty title="No task matches." />
          ) : (
            <Table label="Tasks" items={items} id={({ id }) => id} columns={COLUMNS} />
          )
        }
      </Loaded>
      <ShowMore list={query} />
    </div>
  );
}

const COLUMNS: Column<Task>[] = [
  { title: "Task", cell: (task) => <Link to={`/tasks/${task.id}`}>{task.title}</Link> },
  { title: "State", tight: true, cell: (task) => <Badge state={taskState(task)} /> },
  { title: "Host", cell: hostText },
  { title: "Run", cell: ({ run }) => <Link to={`/runs/${run}`}>#{run}</Link> },
  { title: "Took", number: true, cell: ({ started, finished }) => <Took begin={started} end={finished} /> },
  { title: "Created", tight: true, cell: ({ created }) => <When at={created} /> },
];
