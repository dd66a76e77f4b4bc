import { Button } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { instantQuery } from "../../api/promql";
import { useQueryString } from "../../components/hooks/useQueryString";
import { CheckList } from "../../components/hosts/CheckList";
import { checksAt } from "../../components/hosts/usePlace";
import { Icon } from "../../components/Icon";
import { download, Loaded, Section } from "../../components/parts";
import { Tabs } from "../../components/Tabs";
import { type Coverage, csvText, graphCsv, type Points } from "../../lib/graphs/graphCsv";
import type { Range } from "../../lib/graphs/range";
import { countText } from "../../lib/graphs/value";
import type { Query } from "../../lib/promql/address";
import { fullName, letterOf } from "../../lib/promql/names";
import type { Focus } from "../../lib/promql/ofCounter";
import { SampleTable } from "./SampleTable";
import { SeriesTable } from "./SeriesTable";

const TABS = [
  { key: "summary", text: "Summary" },
  { key: "samples", text: "Samples" },
  { key: "series", text: "All series" },
  { key: "outputs", text: "Last readings" },
];

interface View {
  unit: string;
  range: Range;
  refresh: number | false;
}

interface Props extends View, Points, Coverage {
  name: string;
  queries: Query[];
  focus: Focus | null;
  /** All points, if the graph has left out some series. They may be many, so they are made only for the CSV. */
  whole?: () => Points;
  /** The summary. */
  children: ReactNode;
}

/** The numbers behind the graph. */
export function Tables(props: Props) {
  const { name, queries, focus, labels, aligned, whole, children, unit, range, refresh } = props;
  const { params, change } = useQueryString();
  const tabs = TABS.filter(({ key }) => key !== "outputs" || (focus && focus.counter.type !== "query"));
  const tab = tabs.find(({ key }) => key === params.get("show"))?.key ?? "summary";
  const view = { unit, range, refresh };
  return (
    <>
      <div className="row nowrap">
        <Tabs
          label="Numbers of the graph"
          tabs={tabs}
          shown={tab}
          onShow={(key) => change({ show: key === "summary" ? null : key }, true)}
        />
        <Button
          flex="none"
          leftSection={<Icon name="download" size={14} />}
          disabled={labels.length === 0}
          onClick={() => download(`${name}.csv`, graphCsv(whole?.() ?? { labels, aligned }), "text/csv")}
        >
          CSV
        </Button>
      </div>
      {labels.length > 0 && <p className="quiet small">{csvText(aligned, props)}</p>}
      {tab === "summary" && children}
      {tab === "samples" && labels.length > 0 && (
        <SampleTable name={name} unit={unit} labels={labels} aligned={aligned} />
      )}
      {tab === "series" &&
        queries.map(
          ({ expr }, at) => expr.trim() && <AllSeries key={letterOf(at)} letter={letterOf(at)} expr={expr} {...view} />,
        )}
      {tab === "outputs" && focus && <LastReadings {...focus} />}
    </>
  );
}

/** How the last reading of a counter went on each host, and what its script printed. */
export function LastReadings({ counter, cluster, node }: Pick<Focus, "counter" | "cluster" | "node">) {
  const query = useQuery(checksAt({ cluster, node }, { counter: counter.name }));
  return <Loaded query={query}>{(items) => <CheckList items={items} />}</Loaded>;
}

/** Each series of a query with all its labels, also those that the graph has no room for. */
function AllSeries({ letter, expr, ...view }: View & { letter: string; expr: string }) {
  return (
    <Loaded query={useQuery(instantQuery(expr, view))}>
      {({ series, isCut }) => (
        <Section
          title={`${letter}: ${isCut ? "the first " : ""}${countText(series.length)} series at the end of the range`}
        >
          {series.length > 0 && (
            <SeriesTable
              label={`Series of query ${letter}`}
              figures={["last"]}
              {...view}
              rows={series.map(({ labels, points }) => ({
                label: fullName(labels),
                host: labels["node"],
                last: points.at(-1)?.[1],
              }))}
            />
          )}
        </Section>
      )}
    </Loaded>
  );
}
