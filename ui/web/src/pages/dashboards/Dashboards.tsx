import { Button, TextInput } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import type { Schemas } from "../../api/client";
import { objects } from "../../api/queries";
import { useMay } from "../../api/rights";
import { useTypedSearch } from "../../components/hooks/useQueryString";
import { Icon } from "../../components/Icon";
import { Empty, Head, Loaded, Section, When } from "../../components/parts";
import { type Column, Table } from "../../components/Table";
import { BUILT_IN } from "../../lib/dashboards/builtIn";
import { titleOf } from "../../lib/dashboards/edit";
import { builtInPath, dashboardPath, IMPORT_DASHBOARD, NEW_DASHBOARD } from "../../lib/dashboards/paths";
import { countText } from "../../lib/graphs/value";
import "./Dashboards.css";

type Listed = Schemas["Dashboard"];

const SHOWN_MAX = 300;

const COLUMNS: Column<Listed>[] = [
  {
    title: "Dashboard",
    sort: titleOf,
    cell: (one) => (
      <>
        <Link to={dashboardPath(one.name)}>{titleOf(one)}</Link>
        {one.description && <div className="desc">{one.description}</div>}
      </>
    ),
  },
  { title: "Name", minor: true, cell: ({ name }) => <span className="quiet">{name}</span> },
  {
    title: "Seen by",
    minor: true,
    sort: ({ cluster }) => cluster,
    cell: ({ cluster }) => (cluster ? `roles for ${cluster}` : "everybody"),
  },
  {
    title: "Changed",
    tight: true,
    downFirst: true,
    sort: ({ updated }) => updated,
    cell: ({ updated }) => <When at={updated} />,
  },
];

/** The built-in and the stored dashboards. */
export function Dashboards() {
  const query = useQuery(objects("dashboard"));
  const mayCreate = useMay("admin", "somewhere");
  return (
    <>
      <Head
        title="Dashboards"
        actions={
          mayCreate && (
            <>
              <Button component={Link} to={IMPORT_DASHBOARD}>
                Import from Grafana
              </Button>
              <Button component={Link} to={NEW_DASHBOARD} leftSection={<Icon name="plus" size={14} />}>
                New dashboard
              </Button>
            </>
          )
        }
      />
      <Section title="Built in">
        <div className="built-in-dashboards">
          {[BUILT_IN.jvm, BUILT_IN["control-plane"]].map(({ name, title, description }) => (
            <Link key={name} className="card pad" to={builtInPath(name)}>
              <strong>{title}</strong>
              <p className="quiet small">{description}</p>
            </Link>
          ))}
        </div>
      </Section>
      <Section title="Saved">
        <Loaded query={query}>
          {(all) =>
            all.length > 0 ? (
              <List all={all} />
            ) : (
              <Empty title="No dashboard is saved yet.">
                {mayCreate ? (
                  <>
                    <Link to={NEW_DASHBOARD}>Create one</Link>, copy a built-in one, or add a graph from{" "}
                    <Link to="/monitor">Explore</Link>.
                  </>
                ) : (
                  "An admin can create one."
                )}
              </Empty>
            )
          }
        </Loaded>
      </Section>
    </>
  );
}

function List({ all }: { all: Listed[] }) {
  const { typed, setTyped } = useTypedSearch();
  const words = typed.toLowerCase().split(/\s+/);
  const found = all.filter(({ name, title, description, cluster, labels }) => {
    const text = [
      name,
      title,
      description,
      cluster,
      ...Object.entries(labels ?? {}).map((pair) => pair.join("=")),
    ].join(" ");
    return words.every((word) => text.toLowerCase().includes(word));
  });
  return (
    <div className="stack">
      <TextInput
        size="xs"
        maw={280}
        aria-label="Filter"
        placeholder="Filter by title, cluster or label"
        value={typed}
        onChange={(event) => setTyped(event.target.value)}
      />
      {found.length === 0 ? (
        <Empty title="No dashboard fits this filter." />
      ) : (
        <Table label="Dashboards" items={found} id={({ name }) => name} columns={COLUMNS} limit={SHOWN_MAX} />
      )}
      {found.length > SHOWN_MAX && (
        <p className="quiet">
          {SHOWN_MAX} of {countText(found.length)} are shown. The filter finds the others.
        </p>
      )}
    </div>
  );
}
