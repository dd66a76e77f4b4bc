import { useInfiniteQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import type { Schemas } from "../../api/client";
import { hostHistory } from "../../api/history";
import { Badge, Empty, Loaded, Section, When, Words } from "../../components/parts";
import { ShowMore } from "../../components/ShowMore";
import { type Column, Table } from "../../components/Table";
import { countText } from "../../lib/graphs/value";
import { changePath } from "../../lib/navigation/paths";

type Change = Schemas["HostChange"];

/** What was done on a host, and its reboots. The first page has `limit` entries. */
export function History({ node, limit }: { node: string; limit: number }) {
  const query = useInfiniteQuery(hostHistory(node, limit));
  return (
    <Section title="History">
      <Loaded query={query}>
        {(items) =>
          items.length === 0 ? (
            <Empty title="Nothing is recorded of this host." />
          ) : (
            <Table
              label={`History of ${node}`}
              items={items}
              id={({ at, text }) => `${at} ${text}`}
              columns={COLUMNS}
            />
          )
        }
      </Loaded>
      <ShowMore list={query} />
    </Section>
  );
}

function What({ change }: { change: Change }) {
  const { type, title, run } = change;
  const path = changePath(change);
  if (!path) {
    return <Words text={title.charAt(0).toUpperCase() + title.slice(1)} />;
  }
  return (
    <Link to={path}>
      {run && <span className="quiet num">#{run} </span>}
      {title}
      {type === "release" && <span className="quiet"> · release</span>}
    </Link>
  );
}

const COLUMNS: Column<Change>[] = [
  { title: "What", cell: (change) => <What change={change} /> },
  {
    title: "Result",
    tight: true,
    cell: ({ state, not_started, failed_elsewhere }) =>
      state && (
        <>
          <Badge state={state} /> {not_started && <span className="quiet small">could not start</span>}
          {failed_elsewhere && <span className="quiet small">failed elsewhere</span>}
        </>
      ),
  },
  { title: "By", cell: ({ by }) => by?.replace(/^user\//, "").replace("/", " ") },
  {
    title: "Repeats",
    cell: ({ count, first }) =>
      count > 1 && (
        <>
          {countText(count)} times since <When at={first} as="moment" />
        </>
      ),
  },
  { title: "When", tight: true, cell: ({ at }) => <When at={at} as="moment" /> },
];
