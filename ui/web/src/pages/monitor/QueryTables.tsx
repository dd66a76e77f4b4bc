import { useQuery } from "@tanstack/react-query";
import { instantQuery } from "../../api/promql";
import { useQueryString } from "../../components/hooks/useQueryString";
import { Loaded, Section } from "../../components/parts";
import { Tabs } from "../../components/Tabs";
import type { Range } from "../../lib/graphs/range";
import { summaryOf } from "../../lib/graphs/samples";
import { countText } from "../../lib/graphs/value";
import type { Query } from "../../lib/promql/address";
import type { queryLines } from "../../lib/promql/lines";
import { fullName, letterOf } from "../../lib/promql/names";
import { CsvButton } from "./CsvButton";
import { SampleTable } from "./SampleTable";
import { SeriesTable } from "./SeriesTable";

const TABS = [
  { key: "summary", text: "Summary" },
  { key: "series", text: "All series" },
  { key: "samples", text: "Points" },
];

interface View {
  unit: string;
  range: Range;
  refresh: number | false;
}

/** The numbers behind the graph of queries. */
export function QueryTables({
  queries,
  lines: { labels, data, hosts },
  ...view
}: View & { queries: Query[]; lines: ReturnType<typeof queryLines> }) {
  const { params, change } = useQueryString();
  const tab = TABS.find(({ key }) => key === params.get("show"))?.key ?? "summary";
  const rows = labels.map((label, row) => {
    const values = data.values[row]?.filter((value) => typeof value === "number") ?? [];
    return {
      label,
      host: hosts[row],
      ...(values.length > 0 ? summaryOf([values, values, values, [values.length], values]) : {}),
    };
  });
  return (
    <>
      <div className="row nowrap">
        <Tabs
          label="What is shown of it"
          tabs={TABS}
          shown={tab}
          onShow={(key) => change({ show: key === "summary" ? null : key }, true)}
        />
        <CsvButton name="query" table={() => ({ labels, aligned: data })} disabled={rows.length === 0} />
      </div>
      {tab === "summary" && rows.length > 0 && <SeriesTable label="Summary of the points" rows={rows} {...view} />}
      {tab === "samples" && rows.length > 0 && (
        <SampleTable name="the queries" unit={view.unit} labels={labels} aligned={data} />
      )}
      {tab === "series" &&
        queries.map(
          ({ expr }, at) => expr.trim() && <AllSeries key={letterOf(at)} letter={letterOf(at)} expr={expr} {...view} />,
        )}
    </>
  );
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
