import { type UseQueryResult, useQueries } from "@tanstack/react-query";
import { type ComponentProps, useMemo } from "react";
import { graphQuery } from "../../api/promql";
import { GraphMenu } from "../../components/graph/GraphMenu";
import { type GraphProps, HEIGHT } from "../../components/graph/props";
import { QueryPlot } from "../../components/graph/QueryGraph";
import { When } from "../../components/parts";
import type { Range } from "../../lib/graphs/range";
import { valueText, YES_OR_NO } from "../../lib/graphs/value";
import type { Incident } from "../../lib/incidents/incidents";
import type { Series } from "../../lib/promql/answer";
import { type Outcomes, remarksOf } from "../../lib/promql/lines";
import { exprsOf, measureLines, ownSeries } from "../../lib/triggers/measureLines";
import { boundsOf, changeOf, isState, levelsOf, limitText, type Measure } from "../../lib/triggers/measures";
import "./MeasureGraphs.css";

const NO_OUTCOMES: Outcomes = { present: [], past: [], ago: 0, step: 0 };
/** For each measure but the first, and for yes or no. */
const LOW_HEIGHT = 130;

interface Props extends Pick<GraphProps, "bands" | "marks" | "height" | "onZoom" | "onReset"> {
  measures: readonly Measure[];
  range: Range;
  /** How often it is read again, in ms. */
  refresh?: number | false;
  /** Its series are bold, and the others grey. */
  incident?: Incident;
  /** What happens at a limit. */
  verb?: string;
  /** With this, each graph has a menu. A new trigger that is made from it watches this cluster. */
  menu?: { cluster: string | null | undefined };
}

/** One graph for each measure of a condition, with its limits. */
export function MeasureGraphs({ measures, refresh = false, height = HEIGHT, ...rest }: Props) {
  const { range, incident } = rest;
  const queries = useQueries({
    queries: measures.map((measure) => ({
      ...graphQuery(exprsOf(measure), { range, refresh }),
      structuralSharing: false,
    })),
  });
  const all = measures.flatMap((measure, at) => (queries[at] ? { measure, query: queries[at] } : []));
  // Of alternatives, such as a unit or a process, the alert is about one.
  const ofAlert = all.filter(({ query }) => query.data && ownSeries(query.data).length > 0);
  return (
    <div className="stack">
      {(ofAlert.length > 0 ? ofAlert : all).map(({ measure, query }, at) => (
        <MeasureGraph
          {...rest}
          key={measure.expr}
          measure={measure}
          query={query}
          host={ofAlert.length > 0 ? undefined : incident?.node}
          height={at > 0 || measure.unit === YES_OR_NO ? Math.min(height, LOW_HEIGHT) : height}
        />
      ))}
    </div>
  );
}

interface OneProps extends Omit<Props, "measures" | "refresh"> {
  measure: Measure;
  query: ComponentProps<typeof QueryPlot>["read"]["query"] & UseQueryResult<Outcomes>;
  host: string | null | undefined;
}

function MeasureGraph({ measure, query, host, range, incident, menu, verb = "fires", ...look }: OneProps) {
  const { title, unit, expr, limits } = measure;
  const outcomes = query.data ?? NO_OUTCOMES;
  const own = useMemo(() => ownSeries(outcomes, host), [outcomes, host]);
  // biome-ignore lint/correctness/useExhaustiveDependencies: each answer about an incident has an equal measure anew
  const lines = useMemo(() => measureLines(measure, outcomes, own), [expr, outcomes, own]);
  const values = useMemo(() => lines.data.values.flat().filter((value) => typeof value === "number"), [lines]);
  const ownValues = own.flatMap(({ points }) => points.map(([, value]) => value)).filter(Number.isFinite);
  const isYesOrNo = unit === YES_OR_NO;
  return (
    <div>
      <div className="row measure-head">
        <h2>{title}</h2>
        {limits.length > 0 && (
          <span className="quiet small">
            {verb} {limits.map((limit) => limitText(limit, unit)).join(", ")}
          </span>
        )}
        {incident && isState(limits) && <Change measure={measure} series={own[0]} began={incident.began} />}
        {menu && (
          <span className="push">
            <Menu measure={measure} range={range} cluster={menu.cluster} />
          </span>
        )}
      </div>
      <QueryPlot
        {...look}
        title={title}
        read={{ exprs: [expr], query, lines, ...remarksOfMeasure(outcomes, own.length > 0 && isState(limits)) }}
        unit={unit}
        isCount={isYesOrNo}
        {...(isYesOrNo ? { max: 1.1 } : boundsOf(limits, ownValues, values))}
        showsThresholds
        fires={limits[0]?.op}
        thresholds={isYesOrNo ? [] : levelsOf(measure, verb)}
      />
    </div>
  );
}

/** Upper limits go with the graph to a dashboard. */
function Menu({ measure, range, cluster }: { measure: Measure; range: Range; cluster: string | null | undefined }) {
  const { title, unit, expr, limits } = measure;
  const graph = { title, unit, queries: [{ expr }] };
  const values = limits.flatMap(({ op, value }) => (op.startsWith(">") ? (value ?? []) : []));
  const thresholds = [...new Set(values)].sort((a, b) => a - b).map((from) => ({ from, color: "red" }));
  return <GraphMenu {...graph} range={range} cluster={cluster} panel={{ type: "graph", ...graph, thresholds }} />;
}

/** Each remark once, without the letter of its query. `isAlone` says that the series of others are not drawn. */
function remarksOfMeasure(outcomes: Outcomes, isAlone: boolean) {
  const drawn = isAlone ? outcomes.present.slice(0, 1) : outcomes.present;
  const each = drawn.map((one) => remarksOf({ ...outcomes, present: [one] }));
  const once = (kind: "errors" | "notes" | "retention") => [...new Set(each.flatMap((one) => one[kind]))];
  return { errors: once("errors"), notes: once("notes"), retention: once("retention") };
}

/** When a state has changed, by its samples if they show that. */
function Change({ measure, series, began }: { measure: Measure; series: Series | undefined; began: string }) {
  const [at, value] = changeOf(series?.points ?? [], measure.limits, Date.parse(began)) ?? [];
  return (
    <strong className="small">
      {at === undefined ? "Since " : `Changed to ${valueText(value, measure.unit)} at `}
      <When at={Math.min(at ?? Number.POSITIVE_INFINITY, Date.parse(began))} as="moment" />
    </strong>
  );
}
