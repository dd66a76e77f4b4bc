import {
  ActionIcon,
  Button,
  type ComboboxItem,
  MultiSelect,
  type MultiSelectProps,
  type OptionsFilter,
  Select,
} from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { labelNames, labelValues, metricMetadata } from "../../api/promql";
import { objects } from "../../api/queries";
import { isPlain } from "../../lib/fleet/fleet";
import type { Range } from "../../lib/graphs/range";
import { countText } from "../../lib/graphs/value";
import {
  BLANK,
  type Built,
  builtFrom,
  type Filter,
  offeredWith,
  queryOf,
  selectorOf,
  WINDOW,
} from "../../lib/promql/builder";
import { selector } from "../../lib/promql/quote";
import { Icon } from "../Icon";
import { Trouble } from "../parts";
import "./Builder.css";
import { Choice } from "./Choice";

const OPTIONS_MAX = 100;

/** Finds options by words in any order, and says how many it leaves out. */
const byWords: OptionsFilter = ({ options, search }) => {
  const words = search.toLowerCase().split(" ");
  const found = (options as ComboboxItem[]).filter(({ label }) =>
    words.every((word) => label.toLowerCase().includes(word)),
  );
  const more = {
    value: "\0",
    label: `${countText(found.length - OPTIONS_MAX)} more: type to find them`,
    disabled: true,
  };
  return found.length > OPTIONS_MAX ? [...found.slice(0, OPTIONS_MAX), more] : found;
};

const SEARCHED = {
  size: "xs",
  searchable: true,
  filter: byWords,
  selectFirstOptionOnChange: true,
  nothingFoundMessage: "Nothing in this range",
};

/** What is chosen stays in its list, also if the range has no such series. */
function including(names: readonly string[] | undefined, ...chosen: string[]): string[] {
  return [...new Set([...(names ?? []), ...chosen.filter(Boolean)])];
}

/** The value of a measure among those of the metrics. No metric's name begins so. */
const MEASURE = "\x01";

const SHOWN = { "": "Value", rate: "Rate per second", min_over_time: "Lowest value", max_over_time: "Highest value" };
const COMBINED = { "": "Each series", sum: "Sum", avg: "Average", min: "Min", max: "Max", count: "Count" };
const KEPT = { "": "All", topk: "Top five", bottomk: "Bottom five" };

/** Writes a query from choices, for people who don't know PromQL. */
export function Builder({ expr, range, onChange }: { expr: string; range: Range; onChange: (expr: string) => void }) {
  // The expression can't hold a filter that has no values yet.
  const [own, setOwn] = useState(BLANK);
  const built = queryOf(own) === expr ? own : (builtFrom(expr) ?? BLANK);
  const { measure, metric, hosts, filters, show, combine, by, keep } = built;
  const set = (changes: Partial<Built>) => {
    setOwn({ ...built, ...changes });
    onChange(queryOf({ ...built, ...changes }));
  };
  const metrics = useQuery(labelValues("__name__", { range }));
  const counters = useQuery(objects("counter")).data ?? [];
  const measures = [...new Set([...offeredWith(counters), ...(measure ? [measure] : [])])];
  const described = useQuery(metricMetadata).data;
  const names = useQuery({ ...labelNames({ match: selector(metric), range }), enabled: metric !== "" }).data;
  const labels = measure
    ? including(["cluster", "node"], measure.labels ?? "")
    : (names?.filter((name) => name !== "__name__") ?? []);
  // A total only ever grows, so its rate is what people want to see.
  const showFor = (name: string) =>
    described?.[name]?.[0]?.type === "counter" || name.endsWith("_total") ? "rate" : "";
  const choose = (name: string) => {
    const chosen = measures.find(({ title }) => MEASURE + title === name);
    set(chosen ? { ...BLANK, measure: chosen, hosts } : { measure: undefined, metric: name, show: showFor(name) });
  };
  return (
    <div className="builder">
      <Trouble error={metrics.error} again={() => void metrics.refetch()} />
      <div className="bar">
        <Select
          {...SEARCHED}
          className="metric"
          label="Counter or metric"
          placeholder="Search, such as cpu or memory"
          data={[
            ...measures.map(({ title }) => ({ value: MEASURE + title, label: title })),
            ...including(
              // A counter without samples is offered too, because its page tells why it has none.
              counters.filter(isPlain).map(({ name }) => name),
              ...(metrics.data ?? []),
              metric,
            ),
          ]}
          value={measure ? MEASURE + measure.title : metric || null}
          nothingFoundMessage={metrics.isPending ? "Loading…" : "No such metric in this range"}
          onFocus={(event) => event.currentTarget.select()}
          onChange={(name) => name && name !== metric && choose(name)}
        />
        <Values
          of="node"
          among={{ ...built, hosts: [] }}
          range={range}
          label="Hosts"
          placeholder={hosts.length > 0 ? "" : "All hosts"}
          value={hosts}
          onChange={(next) => set({ hosts: next })}
        />
        {!measure && (
          <Choice label="Show" texts={SHOWN} value={show} onChange={(next) => set({ show: next, window: WINDOW })} />
        )}
        <Choice label="Combine" texts={COMBINED} value={combine} onChange={(next) => set({ combine: next })} />
        {combine && (
          <MultiSelect
            {...SEARCHED}
            className="values"
            label="By"
            placeholder={by.length > 0 ? "" : "All in one line"}
            data={optionsOf(including(labels, ...by))}
            value={by}
            onChange={(next) => set({ by: next })}
          />
        )}
        <Choice label="Keep" texts={KEPT} value={keep} onChange={(next) => set({ keep: next })} />
        {!measure && (
          <Button
            disabled={!metric}
            leftSection={<Icon name="plus" size={14} />}
            onClick={() => set({ filters: [...filters, { label: "", op: "=", values: [] }] })}
          >
            Filter
          </Button>
        )}
      </div>
      {filters.map((filter, at) => (
        <FilterRow
          // biome-ignore lint/suspicious/noArrayIndexKey: a row has no state of its own
          key={at}
          filter={filter}
          labels={labels}
          among={{ ...built, filters: filters.toSpliced(at, 1) }}
          range={range}
          onChange={(next) => set({ filters: next ? filters.with(at, next) : filters.toSpliced(at, 1) })}
        />
      ))}
      {metric && (
        <p className="quiet small">
          <code>{expr}</code> {described?.[metric]?.[0]?.help}{" "}
          {keep && "The five are chosen by their values at the end of the range."}
        </p>
      )}
    </div>
  );
}

function optionsOf(labels: string[]): ComboboxItem[] {
  return labels.map((value) => ({ value, label: value === "node" && !labels.includes("host") ? "host" : value }));
}

interface Among {
  /** Only values of these series are offered. */
  among: Built;
  range: Range;
}

function Values({ of, among, range, ...input }: Among & MultiSelectProps & { of: string; value: string[] }) {
  const { data, isLoading, error } = useQuery({
    ...labelValues(of, { match: among.metric && selectorOf(among), range }),
    enabled: of !== "",
  });
  const none = isLoading ? "Loading…" : (error?.message ?? SEARCHED.nothingFoundMessage);
  return (
    <MultiSelect
      {...SEARCHED}
      {...input}
      className="values"
      disabled={!of}
      nothingFoundMessage={none}
      data={including(data, ...input.value)}
    />
  );
}

function FilterRow({
  filter,
  labels,
  onChange,
  ...among
}: Among & { filter: Filter; labels: string[]; onChange: (filter: Filter | null) => void }) {
  const { label, op, values } = filter;
  return (
    <div className="bar">
      <Select
        {...SEARCHED}
        w={150}
        aria-label="Label"
        placeholder="Label"
        data={optionsOf(including(labels, label))}
        value={label || null}
        error={label && labels.length > 0 && !labels.includes(label) && "This metric lacks it."}
        onChange={(next) => next && next !== label && onChange({ label: next, op, values: [] })}
      />
      <Choice
        w={90}
        aria-label="Comparison"
        texts={{ "=": "is", "!=": "is not" }}
        value={op}
        onChange={(next) => onChange({ ...filter, op: next === "!=" ? next : "=" })}
      />
      <Values
        {...among}
        of={label}
        aria-label="Values"
        placeholder={values.length > 0 ? "" : "Values"}
        value={values}
        onChange={(next) => onChange({ ...filter, values: next })}
      />
      <ActionIcon aria-label={`Remove the filter ${label}`} onClick={() => onChange(null)}>
        <Icon name="close" size={14} />
      </ActionIcon>
    </div>
  );
}
