import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import type { Schemas } from "../../api/client";
import { runs } from "../../api/queries";
import { receiverOf, titleOf } from "../../lib/triggers/messages";
import { Section, Trouble, When } from "../parts";
import { type Column, Table } from "../Table";
import { Delivery } from "./Delivery";

/** The last messages that fit a filter of runs, if there are any. */
export function Messages({ filter, count }: { filter: Record<string, string>; count: number }) {
  const { data, error } = useQuery(runs(filter, count));
  if (data ? data.items.length === 0 : !error) {
    return null;
  }
  return (
    <Section title="Last messages">
      {data ? (
        <Table label="Messages" items={data.items} id={(run) => run.id} columns={COLUMNS} />
      ) : (
        <Trouble error={error} />
      )}
    </Section>
  );
}

const COLUMNS: Column<Schemas["Run"]>[] = [
  { title: "Message", cell: (run) => <Link to={`/runs/${run.id}`}>{titleOf(run)}</Link> },
  { title: "To", tight: true, cell: receiverOf },
  { title: "Delivery", cell: (run) => <Delivery run={run} /> },
  { title: "Created", tight: true, cell: (run) => <When at={run.created} /> },
];
