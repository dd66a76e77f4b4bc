import { Button, Select, TextInput } from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { api, must, type Schemas } from "../../../api/client";
import { objects } from "../../../api/queries";
import { OFFERED_MAX } from "../../../components/form/NameField";
import { useNames } from "../../../components/hooks/useNames";
import { Badge, Trouble, Words } from "../../../components/parts";
import { Table } from "../../../components/Table";
import { clustersOf, trialOf } from "../../../lib/fleet/trial";
import { countText } from "../../../lib/graphs/value";
import { spanText } from "../../../lib/time";
import "./TryCounter.css";

type Value = Record<string, unknown>;

/** The values of the other types arrive by themselves, so there is nothing to try. */
const READ_TYPES = new Set<unknown>(["ssh", "jmx", "jvm", "linux", "scrape", "query"]);
const SHOWN_MAX = 10;

/** Reads the counter of a form once, as it is typed, and shows what would be stored. */
export function TryCounter({ counter }: { counter: Value }) {
  const { type } = counter;
  const clusters = clustersOf(counter);
  const known = useNames("cluster");
  const isOn = (cluster: string) => clusters.length === 0 || clusters.some((one) => one === "*" || one === cluster);
  const hosts = (useQuery(objects("node")).data ?? []).filter(({ cluster }) => type !== "query" && isOn(cluster));
  const [chosen, setChosen] = useState<string | null>(null);
  const host = hosts.find(({ name }) => name === chosen);
  const trial = useMutation({
    mutationFn: (tried: Value) => {
      const body = trialOf(tried, host, known);
      return body
        ? must(api.POST("/api/v1/counters/try", { body }))
        : Promise.reject(new Error(`Choose ${hosts.length > 1 ? "a host to try it on" : "its clusters"} first.`));
    },
  });
  if (!READ_TYPES.has(type)) {
    return null;
  }
  return (
    <section className="card pad stack" aria-label="Trial">
      <div className="row">
        <Button loading={trial.isPending} onClick={() => trial.mutate(counter)}>
          Try it
        </Button>
        {hosts.length > 1 && (
          <Select
            size="xs"
            w={170}
            aria-label="Host to try it on"
            placeholder={trialOf(counter, undefined, known) ? "On the first host" : "Choose a host"}
            searchable
            allowDeselect
            limit={OFFERED_MAX}
            data={hosts.map(({ name }) => name)}
            value={host?.name ?? null}
            onChange={(name) => {
              setChosen(name);
              if (trial.isError) {
                trial.reset();
              }
            }}
          />
        )}
        <span className="hint">
          {type === "ssh" ? "Runs the script once, on one host." : "Reads it once."} Nothing is saved.
        </span>
      </div>
      <Trouble error={trial.error} />
      {trial.data && <Result trial={trial.data} isOutdated={trial.variables !== counter} />}
    </section>
  );
}

function Result({ trial, isOutdated }: { trial: Schemas["CounterTrial"]; isOutdated: boolean }) {
  const { failure, warning, output, series, node, cluster } = trial;
  const remark = failure ?? warning;
  const printed = [output?.stdout.trimEnd(), output?.stderr.trimEnd()].filter(Boolean).join("\n");
  return (
    <>
      <p role="status">
        <Badge
          state={failure ? "failed" : warning || series === 0 ? "pending" : "idle"}
          text={failure ? "failed" : `${countText(series)} series`}
        />{" "}
        {node ? `on ${node}` : `for cluster ${cluster}`}, in {spanText(trial.duration_ms)}
        {Boolean(output?.exit_code) && `, exit code ${output?.exit_code}`}.
        {isOutdated && <span className="quiet"> The form has changed since.</span>}
      </p>
      {remark && (
        <p className="problem">
          <Words text={remark} />
        </p>
      )}
      {printed && (
        <pre className="block" tabIndex={0}>
          {printed}
        </pre>
      )}
      {series > 0 && <Samples trial={trial} />}
    </>
  );
}

function Samples({ trial: { samples, series } }: { trial: Schemas["CounterTrial"] }) {
  const [filter, setFilter] = useState("");
  const shown = samples.filter((one) => one.series.toLowerCase().includes(filter.toLowerCase())).slice(0, SHOWN_MAX);
  return (
    <>
      {series > SHOWN_MAX && (
        <div className="row">
          <TextInput
            size="xs"
            aria-label="Filter"
            placeholder="Filter"
            value={filter}
            onChange={(event) => setFilter(event.currentTarget.value)}
          />
          <span className="hint">
            {shown.length} of {countText(series)} are shown.
            {samples.length < series && ` The filter sees the first ${countText(samples.length)}.`}
          </span>
        </div>
      )}
      <Table
        label="What would be stored"
        items={shown}
        id={(one) => one.series}
        columns={[
          { title: "Series", cell: (one) => <code className="anywhere">{one.series}</code> },
          { title: "Value", number: true, cell: (one) => one.value },
        ]}
      />
    </>
  );
}
