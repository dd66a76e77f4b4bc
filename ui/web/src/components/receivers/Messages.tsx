import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import type { Schemas } from "../../api/client";
import { runs } from "../../api/queries";
import { MESSAGES } from "../../lib/runs/search";
import { receiverOf, titleOf } from "../../lib/triggers/messages";
import { Section, Trouble, When } from "../parts";
import { type Column, Table } from "../Table";
import { Delivery } from "./Delivery";

const SHOWN_MAX = 15;

/** The last messages, if there are any. */
export function Messages() {
  const { data, error } = useQuery(runs({ cause: MESSAGES }, SHOWN_MAX));
  if (data ? data.items.length === 0 : !error) {
    return null;
  }
  const more = (
    <Link className="more" to={`/runs?cause=${MESSAGES}`}>
      Search all messages
    </Link>
  );
  return (
    <Section title="Last messages" more={more}>
      {data ? <MessageTable items={data.items} /> : <Trouble error={error} />}
    </Section>
  );
}

export function MessageTable({ items }: { items: Schemas["Run"][] }) {
  return <Table label="Messages" items={items} id={({ id }) => id} columns={COLUMNS} />;
}

const COLUMNS: Column<Schemas["Run"]>[] = [
  { title: "Message", cell: (run) => <Link to={`/runs/${run.id}`}>{titleOf(run)}</Link> },
  { title: "To", tight: true, cell: receiverOf },
  { title: "Delivery", cell: (run) => <Delivery run={run} /> },
  { title: "Created", tight: true, cell: (run) => <When at={run.created} /> },
];
