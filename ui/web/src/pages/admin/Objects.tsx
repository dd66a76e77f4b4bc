import { Button } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { Link, useParams } from "react-router";
import { type Document, KINDS, type Kind, kindOfPath } from "../../api/kinds";
import { objects } from "../../api/queries";
import { useMay, useRights } from "../../api/rights";
import { Filter } from "../../components/Filter";
import { useQueryString } from "../../components/hooks/useQueryString";
import { NewButton } from "../../components/NewButton";
import { Empty, Head, Loaded } from "../../components/parts";
import { Table } from "../../components/Table";
import { TabLinks } from "../../components/Tabs";
import { plural } from "../../lib/graphs/value";
import { needToChange, needToRead } from "../../lib/plane/rights";
import { crumbsOf, NotShown } from "./ObjectHead";
import { objectColumns } from "./objectColumns";

/** Whether a token belongs to somebody who is logged in, not to a program. */
export function isSession(document: Document): boolean {
  return Object.keys(document.labels ?? {}).some((label) => label === "rscaler/login" || label === "rscaler/session");
}

export function Objects() {
  const kind = kindOfPath(useParams().kind);
  const may = useRights();
  if (!kind) {
    return <Empty title="There is no such kind of object." />;
  }
  return may(...needToRead(kind)) ? <ObjectList kind={kind} /> : <NotShown kind={kind} />;
}

/** Kinds that share an entry of the menu. Their lists are tabs of one another. */
const TOGETHER: Kind[][] = [
  (Object.keys(KINDS) as Kind[]).filter((kind) => KINDS[kind].group === "Connections"),
  ["user", "token", "group", "identity-provider"],
];

function ObjectList({ kind }: { kind: Kind }) {
  const query = useQuery(objects(kind));
  const mayChange = useMay(...needToChange(kind));
  const { params, change } = useQueryString();
  const filter = params.get("filter") ?? "";
  const sessions = params.get("sessions") === "true";
  const { title, one, path } = KINDS[kind];
  const kinds = TOGETHER.find((some) => some.includes(kind));
  const items = ((query.data ?? []) as unknown as Document[]).filter(
    (item) => (kind !== "token" || isSession(item) === sessions) && isLike(item, filter),
  );
  return (
    <>
      <Head title={title} crumbs={crumbsOf(kind).slice(0, -1)} actions={mayChange && <NewButton kind={kind} />} />
      {kinds && (
        <TabLinks
          label="Kinds"
          current={`/admin/${path}`}
          links={kinds.map((one) => ({ to: `/admin/${KINDS[one].path}`, text: KINDS[one].title }))}
        />
      )}
      <div className="bar">
        <Filter
          hint="Name, description, type or cluster"
          typed={filter}
          onType={(text) => change({ filter: text }, true)}
        />
        {kind === "token" && (
          <Button onClick={() => change({ sessions: sessions ? null : "true", filter: null })}>
            {sessions ? "Tokens" : "Who is logged in"}
          </Button>
        )}
        <span className="quiet small push">{query.data && plural(items.length, one)}</span>
      </div>
      <Loaded query={query as typeof query & { data: unknown }} lines={8}>
        {() =>
          items.length === 0 ? (
            <Empty title={filter ? "Nothing matches." : `There is no ${one} yet.`}>
              {mayChange && !filter && <Link to={`/admin/${path}/+new`}>Create the first one</Link>}
            </Empty>
          ) : (
            <Table label={title} items={items} id={(item) => item.name} columns={objectColumns(kind)} />
          )
        }
      </Loaded>
    </>
  );
}

function isLike(item: Document, typed: string): boolean {
  const texts = [item.name, item.description, item["title"], item["type"], item["cluster"], item["hostname"]];
  return texts.join(" ").toLowerCase().includes(typed.toLowerCase());
}
