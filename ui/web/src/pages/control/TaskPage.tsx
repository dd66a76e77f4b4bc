import { useQuery } from "@tanstack/react-query";
import { Link, useParams } from "react-router";
import { peers, task as taskQuery } from "../../api/queries";
import { Badge, Head, Loaded, Section, When } from "../../components/parts";
import { Took } from "../../components/runs/Took";
import { Table } from "../../components/Table";
import { hostPath, pathAt } from "../../lib/navigation/paths";
import { peerName } from "../../lib/plane/peers";
import { taskState } from "../../lib/runs/questions";
import { attemptsOf, hostText } from "../../lib/runs/runs";
import { type Task, TaskTerminal } from "./TaskTerminal";

export function TaskPage() {
  const id = Number(useParams().id);
  const query = useQuery(taskQuery(id));
  return (
    <>
      <Head
        title={`Task ${id}`}
        crumbs={[
          { to: "/runs", text: "Runs" },
          ...(query.data ? [{ to: `/runs/${query.data.run}`, text: `Run ${query.data.run}` }] : []),
        ]}
      >
        {query.data && <Badge state={taskState(query.data)} />}
      </Head>
      <Loaded query={query}>
        {(task) => (
          <>
            <Facts task={task} />
            <div className="terms">
              <TaskTerminal task={task} search="" />
            </div>
            <Section title="Attempts">
              <Attempts task={task} />
            </Section>
          </>
        )}
      </Loaded>
    </>
  );
}

function Facts({ task }: { task: Task }) {
  return (
    <p className="anywhere">
      {task.action && `${task.action}: `}
      <code>{task.summary}</code> on{" "}
      {task.node ? (
        <Link className="link" to={pathAt(hostPath(task.node), task.created, task.finished)}>
          {task.node}
        </Link>
      ) : (
        hostText(task)
      )}
    </p>
  );
}

function Attempts({ task }: { task: Task }) {
  const all = useQuery(peers).data ?? [];
  return (
    <Table
      label="Attempts"
      items={attemptsOf(task)}
      id={(one) => one.attempt}
      columns={[
        { title: "Attempt", cell: (one) => <span className="num">{one.attempt}</span> },
        { title: "Peer", cell: (one) => peerName(all, one.peer) },
        { title: "State", tight: true, cell: (one) => <Badge bare state={one.state} /> },
        { title: "Exit", number: true, cell: (one) => one.exit_code ?? "–" },
        { title: "Started", cell: (one) => <When at={one.started} as="moment" /> },
        { title: "Took", number: true, cell: (one) => <Took begin={one.started} end={one.finished} /> },
        { title: "Why", cell: (one) => one.reason ?? "" },
      ]}
    />
  );
}
