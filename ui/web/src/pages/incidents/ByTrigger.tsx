import { Link, useSearchParams } from "react-router";
import type { Schemas } from "../../api/client";
import { Empty, When } from "../../components/parts";
import { type Column, Table } from "../../components/Table";
import { countText } from "../../lib/graphs/value";
import { spanText } from "../../lib/time";

type Count = Schemas["IncidentCount"];

function counted(title: string, field: "incidents" | "open" | "hosts"): Column<Count> {
  return { title, number: true, sort: (one) => one[field], cell: (one) => countText(one[field]) };
}

const COLUMNS: Column<Count>[] = [
  { title: "Trigger", sort: ({ trigger }) => trigger, cell: ({ trigger }) => <ToList trigger={trigger} /> },
  counted("Incidents", "incidents"),
  counted("Open", "open"),
  counted("Hosts", "hosts"),
  {
    title: "Time",
    number: true,
    sort: ({ seconds }) => seconds,
    cell: ({ seconds }) => spanText(Math.max(1, seconds) * 1000),
  },
  {
    title: "Last began",
    minor: true,
    downFirst: true,
    sort: ({ last }) => Date.parse(last),
    cell: ({ last }) => <When at={last} as="moment" />,
  },
];

/** The triggers with their numbers of incidents, the noisiest first. */
export function ByTrigger({ counts }: { counts: readonly Count[] }) {
  return counts.length === 0 ? (
    <Empty title="No incident fits this filter and time." />
  ) : (
    <Table label="Incidents by trigger" items={counts} id={({ trigger }) => trigger} columns={COLUMNS} />
  );
}

/** Opens the incidents that a row counts. */
function ToList({ trigger }: { trigger: string }) {
  const search = new URLSearchParams(useSearchParams()[0]);
  search.delete("by");
  search.set("trigger", trigger);
  return <Link to={`?${search}`}>{trigger}</Link>;
}
