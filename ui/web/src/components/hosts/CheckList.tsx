import { Link } from "react-router";
import type { Schemas } from "../../api/client";
import { hasNotRun, olderOutput } from "../../lib/fleet/checks";
import { plural } from "../../lib/graphs/value";
import { failureText } from "../../lib/triggers/triggers";
import { Highlighted } from "../Highlighted";
import { Badge, Empty, When } from "../parts";
import { type Column, Table } from "../Table";
import { Reason } from "./Reason";

type Check = Schemas["Check"];

/** The last reading of each counter on each node: how it went, and what its script printed. */
export function CheckList({ items, search = "" }: { items: Check[]; search?: string }) {
  if (items.length === 0) {
    return <Empty title={search ? `Nothing that was printed last contains “${search}”.` : "No script has run yet."} />;
  }
  return (
    <Table
      label="Last readings"
      items={items}
      id={(check) => `${check.node}/${check.counter}`}
      columns={[
        { title: "Host and counter", tight: true, cell: (check) => <Place check={check} /> },
        { title: "Result", cell: (check) => <Result check={check} /> },
        { title: "Output", minor: true, cell: (check) => <Output check={check} search={search} /> },
        ...COLUMNS,
      ]}
    />
  );
}

const COLUMNS: Column<Check>[] = [
  { title: "Exit", number: true, minor: true, cell: (check) => check.output?.exit_code ?? "–" },
  {
    title: "Took",
    number: true,
    minor: true,
    cell: (check) => (check.output ? `${check.output.duration_ms} ms` : "–"),
  },
  { title: "When", tight: true, cell: (check) => <When at={check.last} /> },
];

function Place({ check: { node, counter } }: { check: Check }) {
  return (
    <Link to={`/monitor?node=${encodeURIComponent(node)}&counter=${encodeURIComponent(counter)}&show=outputs`}>
      {node} <span className="quiet">{counter}</span>
    </Link>
  );
}

/** The state whose colour the badge of a reading has, and its words. */
function badgeOf({ ok, warning, failure, plugin, absent }: Check): { state: string; text?: string } {
  if (!ok) {
    return { state: "failed", text: failureText(failure?.code ?? "") };
  }
  if (plugin) {
    return { state: plugin.state };
  }
  if (warning) {
    return { state: "pending", text: "in part" };
  }
  return { state: "read", text: absent ? "not on this host" : "read" };
}

function Result({ check }: { check: Check }) {
  const { node, ok, warning, failure, plugin, failures_in_row, failures_total } = check;
  return (
    <>
      <Badge bare {...badgeOf(check)} />
      {plugin && <div className="desc">{plugin.text}</div>}
      {!ok && failure && (
        <div className="desc">
          <Reason text={failure.detail} node={node} />
        </div>
      )}
      {warning && (
        <div className="desc">
          <Reason text={warning} node={node} />
        </div>
      )}
      {failures_in_row > 0 && (
        <div className="desc">
          {plural(failures_in_row, "failure")} in a row, {failures_total} in all
        </div>
      )}
    </>
  );
}

function Output({ check, search }: { check: Check; search: string }) {
  const { output } = check;
  // Other readings ran the script. Their output is reported only if it has changed.
  const older = hasNotRun(check) ? olderOutput(check) : null;
  if (!output) {
    return <span className="quiet">nothing is kept</span>;
  }
  const { stdout, stderr } = output;
  return (
    <>
      {stdout && (
        <pre className="block" tabIndex={0}>
          <Highlighted text={stdout} search={search} />
        </pre>
      )}
      {stderr && (
        <pre className="block" tabIndex={0} style={{ color: "var(--firing)", marginTop: 4 }}>
          <Highlighted text={stderr} search={search} />
        </pre>
      )}
      {!stdout && !stderr && <span className="quiet">nothing</span>}
      {older && (
        <div className="desc">
          from the reading <When at={older} />
        </div>
      )}
    </>
  );
}
