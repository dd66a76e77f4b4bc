/** Turns the results of queries into the lines of a graph. */

import type { Style as SeriesStyle } from "../dashboards/types";
import { namedColour, type Stroke, strokesOf } from "../graphs/colours";
import { align, type Extremes, type Point } from "../graphs/series";
import { spanText } from "../time";
import type { Query } from "./address";
import type { Result } from "./answer";
import { shortened, subjectOf } from "./builder";
import { distinct, fullName, letterOf, plainNames } from "./names";

export type { SeriesStyle };

/** The result of a query, or why it was refused. */
export type Outcome = Result & { error?: string };

/** An outcome for each query. Those in `past` are from `ago` ms earlier. */
export interface Outcomes {
  present: Outcome[];
  past: Outcome[];
  ago: number;
  step: number;
}

/** Each replacement may double the length of a name. */
const NAME_MAX = 1000;

function regexOf(pattern: string): RegExp | null {
  try {
    return pattern.startsWith("(?i)") ? new RegExp(pattern.slice(4), "i") : new RegExp(pattern);
  } catch {
    return null;
  }
}

/** The name of a series after the styles with `replace`. */
export function renamed(name: string, styles: readonly SeriesStyle[]): string {
  return styles.reduce((text, { pattern, replace }) => {
    const regex = pattern && regexOf(pattern);
    return regex && typeof replace === "string" ? text.replace(regex, replace).slice(0, NAME_MAX) : text;
  }, name);
}

/** All styles that apply to a series, as one. Later ones win. `index` is that of its query. */
export function styleOf(name: string, styles: readonly SeriesStyle[], index = 0): SeriesStyle {
  const own = styles.filter(({ series, pattern, query }) =>
    pattern ? regexOf(pattern)?.test(name) : query ? query === index + 1 : !series || series === name,
  );
  return Object.fromEntries(own.flatMap(Object.entries).filter(([, value]) => value || value === 0));
}

const ORDER = new Intl.Collator("en", { numeric: true });

/** Each series once, with its present and its past points: both have the same name and colour. */
function paired(queries: readonly Query[], { present, past, ago }: Outcomes) {
  const pointsOf = (outcome: Outcome | undefined, shift: number) =>
    new Map(
      outcome?.series.map(({ labels, points, extremes }) => [
        fullName(labels),
        {
          points: points.filter(([, value]) => Number.isFinite(value)).map<Point>(([at, value]) => [at + shift, value]),
          extremes: extremes?.map<Extremes>(([at, min, max]) => [at + shift, min, max]),
        },
      ]),
    );
  const written = queries.filter((one) => one.expr.trim());
  const metrics = new Set(written.flatMap(({ expr }) => subjectOf(expr) ?? []));
  return queries.flatMap((query, index) => {
    const [now, before] = [pointsOf(present[index], 0), pointsOf(past[index], ago)];
    const both = [present[index], past[index]].flatMap((one) => one?.series ?? []);
    const all = [...new Map(both.map(({ labels }) => [fullName(labels), labels]))];
    const names = plainNames(all.map(([, labels]) => ({ ...query, labels })));
    // A dashboard shows no letters, so the metric is better if each query has its own.
    const metric = metrics.size === written.length ? subjectOf(query.expr) : undefined;
    const short = shortened(query.expr);
    const prefixed = (name: string) =>
      written.length < 2 || query.legend || (metric && [metric, short].includes(name))
        ? name
        : `${metric ?? letterOf(index)}: ${name}`;
    return all
      .map(([key, labels], at) => ({
        name: prefixed(names[at] ?? ""),
        host: labels["node"] ?? labels["instance"],
        node: labels["node"],
        labels,
        index,
        now: now.get(key),
        before: before.get(key),
      }))
      .sort((a, b) => ORDER.compare(a.name, b.name) || ORDER.compare(fullName(a.labels), fullName(b.labels)));
  });
}

export function queryLines(queries: readonly Query[], outcomes: Outcomes, styles: readonly SeriesStyle[] = []) {
  const series = paired(queries, outcomes)
    .map((one) => ({ ...one, name: renamed(one.name, styles) }))
    .map((one) => ({ ...one, style: styleOf(one.name, styles, one.index) }))
    .filter(({ style }) => !style.hidden);
  const names = distinct(
    series.map(({ name, style }) => style.name ?? name),
    series.map(({ labels }) => labels),
  );
  const usual = strokesOf(
    series.map(({ host, style }) => ({
      host,
      colour: style.color && namedColour(style.color),
      // A dashed or mirrored line often has the colour of its counterpart on purpose.
      mayShade: !style.color?.startsWith("#") && !style.dashed && !style.negative,
    })),
  );
  const lines = series.flatMap(({ now, before, style, node, index, labels }, at) => {
    const stroke: Stroke = {
      ...(usual[at] as Stroke),
      ...(style.dashed ? { dash: [6, 4] } : {}),
      isNegative: style.negative,
      isUnstacked: style.unstacked,
      draw: style.draw,
      axis: { unit: style.unit, isRight: style.right_axis, min: style.min, max: style.max },
      decimals: style.decimals,
    };
    const line = (label: string, course: typeof now, more?: Partial<Stroke>) =>
      course ? [{ key: label, label, ...course, node, source: { index, labels }, stroke: { ...stroke, ...more } }] : [];
    return [
      ...line(names[at] ?? "", now),
      ...line(`${names[at]}, ${spanText(outcomes.ago)} ago`, before, { dash: [2, 3], isPast: true }),
    ];
  });
  return {
    labels: lines.map((one) => one.label),
    hosts: lines.map((one) => one.node),
    /** For each line, the position of its query and the labels of its series. */
    sources: lines.map((one) => one.source),
    strokes: lines.map((one) => one.stroke),
    // PromQL has bridged late samples already, so every missing step is a gap.
    data: align(lines, { interval: 0, step: outcomes.step, rolledUp: [] }),
  };
}

/** Whether a warning is about how long samples are kept. All queries over the same range get it. */
function isOfRetention(warning: string): boolean {
  return /`keep_\w+`$/.test(warning);
}

/** Keeps one of the warnings that differ only in their figures: the oldest kept time moves on between two queries. */
export function onceEach(warnings: readonly string[]): string[] {
  return [...new Map(warnings.map((text) => [text.replace(/[\d.]+/g, ""), text])).values()];
}

/** Nobody expects a graph of many hosts to show every second. */
export const NOTED_RESOLUTION_MIN_MS = 60_000;

/** How short a peak must be to go further than these results show, in ms. It is 0 if their extremes are exact. */
export function resolutionOf(results: readonly (Result | undefined)[]): number {
  return Math.max(0, ...results.map((one) => one?.resolution ?? 0));
}

export function resolutionText(resolution: number): string {
  return `Peaks and dips shorter than ${spanText(resolution)} may go further than shown.`;
}

/** What is missing from a graph, and why. */
export function remarksOf({ present, past, ago }: Outcomes, styles: readonly SeriesStyle[] = []) {
  const each = (texts: (one: Outcome) => (string | false | undefined)[]) =>
    [present, past].flatMap((all) =>
      all.flatMap((one, at) =>
        texts(one).flatMap((text) => (text ? [all.length > 1 ? `${letterOf(at)}: ${text}` : text] : [])),
      ),
    );
  const hasSeries = (all: Outcome[]) => all.some((one) => one.series.length > 0);
  const notes = [
    ...each(({ isCut, series, warnings }) => [
      isCut && `Only the first ${series.length} series are drawn. Choose fewer hosts, a sum, or the top five.`,
      ...warnings.filter((one) => !isOfRetention(one)),
    ]),
    ...(ago && hasSeries(present) && !hasSeries(past) ? [`There are no samples from ${spanText(ago)} ago.`] : []),
    ...styles.flatMap(({ pattern }) =>
      pattern && !regexOf(pattern) ? [`The browser can't read the pattern ${pattern}.`] : [],
    ),
  ];
  const gone = onceEach([...present, ...past].flatMap((one) => one.warnings.filter(isOfRetention)));
  const resolution = resolutionOf([...present, ...past]);
  const retention = resolution >= NOTED_RESOLUTION_MIN_MS ? [...gone, resolutionText(resolution)] : gone;
  return { retention, errors: [...new Set(each((one) => [one.error]))], notes: [...new Set(notes)] };
}
