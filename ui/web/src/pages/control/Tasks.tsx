import { useInfiniteQuery, useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import { pages, peers } from "../../api/queries";
import { useNames } from "../../components/hooks/useNames";
import { useFilter } from "../../components/hooks/useQueryString";
import { Badge, Empty, Head, Loaded, When } from "../../components/parts";
import { Took } from "../../components/runs/Took";
import { ShowMore } from "../../components/ShowMore";
import { Table } from "../../components/Table";
import { peerName } from "../../lib/plane/peers";
import { taskState } from "../../lib/runs/questions";
import { doneText, hostText } from "../../lib/runs/runs";
import { Filters } from "./filters";
import type { Task } from "./TaskTerminal";

const TASK_STATES = ["queued", "assigned", "running", "succeeded", "failed", "timed-out", "lost", "cancelled"];

export function Tasks() {
  const { filter, set } = useFilter(["state", "node", "peer", "action", "run"]);
  const query = useInfiniteQuery(pages<Task>("task", filter));
  const nodes = useNames("node");
  const actions = useNames("action");
  const all = useQuery(peers).data ?? [];
  return (
    <>
      <Head title="Tasks" crumbs={[{ to: "/runs", text: "Runs" }]} />
      <Filters
        filter={filter}
        set={set}
        choices={{
          state: TASK_STATES,
          node: nodes,
          action: actions,
          peer: all.map((one) => ({ value: String(one.id), label: one.name })),
        }}
      />
      <Loaded query={query} lines={8}>
        {(items) =>
          items.length === 0 ? (
            <Empty title={Object.values(filter).some(Boolean) ? "No task matches." : "There have been no tasks yet."} />
          ) : (
            <>
              <Table
                label="Tasks"
                items={items}
                id={(task) => task.id}
                columns={[
                  {
                    title: "Task",
                    cell: (task) => (
                      <Link to={`/tasks/${task.id}`}>
                        <span className="quiet num">#{task.id}</span> {doneText(task)}
                      </Link>
                    ),
                  },
                  { title: "State", tight: true, cell: (task) => <Badge state={taskState(task)} /> },
                  { title: "Host", cell: (task) => hostText(task) },
                  { title: "Run", cell: (task) => <Link to={`/runs/${task.run}`}>#{task.run}</Link> },
                  { title: "Peer", cell: (task) => peerName(all, task.peer) },
                  { title: "Attempt", number: true, cell: (task) => task.attempt },
                  { title: "Exit", number: true, cell: (task) => task.exit_code ?? "–" },
                  { title: "Took", number: true, cell: (task) => <Took begin={task.started} end={task.finished} /> },
                  { title: "Created", tight: true, cell: (task) => <When at={task.created} /> },
                ]}
              />
              <ShowMore list={query} />
            </>
          )
        }
      </Loaded>
    </>
  );
}
