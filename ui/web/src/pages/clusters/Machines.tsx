import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import { objects } from "../../api/queries";
import { useNow } from "../../app/prefs";
import { Section, When, Words } from "../../components/parts";
import { type Column, Table } from "../../components/Table";
import { type Machine, milestonesOf, replacedText, waitingText, wasNeverMade } from "../../lib/fleet/scaling";
import { Replace } from "./Replace";

interface Props {
  title: string;
  items: Machine[];
  mayReplace?: boolean;
  /** They leave without having served. */
  areGivenUp?: boolean;
}

/** Machines that rscaler has made, with how far each has come. */
export function Machines({ title, items, mayReplace, areGivenUp }: Props) {
  const nodes = new Set(useQuery(objects("node")).data?.map((node) => node.name));
  const columns: Column<Machine>[] = [
    {
      title: "Host",
      sort: ({ node }) => node,
      // A machine has no host before it has booted.
      cell: ({ node }) => (nodes.has(node) ? <Link to={`/hosts/${encodeURIComponent(node)}`}>{node}</Link> : node),
    },
    {
      title: "Stage",
      cell: (machine) => (
        <>
          {areGivenUp ? givenUpText(machine) : <Stage machine={machine} />}
          {machine.waiting && <Waiting machine={machine} />}
        </>
      ),
    },
    {
      title: "Machine",
      cell: ({ instance, details }) => (
        <>
          {instance && <span className="mono">{instance}</span>}
          <div className="desc">{details}</div>
        </>
      ),
    },
    { title: "Since", tight: true, sort: ({ since }) => since, cell: ({ since }) => <When at={since} /> },
    { title: "Run", tight: true, cell: ({ run }) => (run ? <Link to={`/runs/${run}`}>#{run}</Link> : null) },
  ];
  if (mayReplace) {
    columns.push({ title: "", tight: true, cell: (one) => !one.replaced_because && <Replace node={one.node} /> });
  }
  return (
    <Section title={title}>
      <Table label={title} items={items} id={(machine) => machine.node} columns={columns} />
    </Section>
  );
}

function Waiting({ machine }: { machine: Machine }) {
  // The same clock as the column "Since".
  const now = Math.max(useNow(5000), Date.now());
  return (
    <div className="desc">
      <Words text={waitingText(machine, now) ?? ""} />
    </div>
  );
}

function givenUpText(machine: Machine): string {
  return wasNeverMade(machine) ? "not launched" : "never in service; its machine is being released";
}

function Stage({ machine }: { machine: Machine }) {
  const { stage } = machine;
  if (stage === "leaving") {
    return machine.replaced_because === "interrupted" ? "being removed: EC2 takes it back" : "being removed";
  }
  if (stage === "in-service") {
    return replacedText(machine) ?? "in service";
  }
  return (
    <ol className="track">
      {milestonesOf(stage).map(({ text, state }) => (
        <li key={text} className={state} aria-current={state === "next" ? "step" : undefined}>
          {text}
          {state === "done" && <span className="sr"> (done)</span>}
        </li>
      ))}
    </ol>
  );
}
