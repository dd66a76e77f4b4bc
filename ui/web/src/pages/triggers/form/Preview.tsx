import { SegmentedControl } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { fieldErrors } from "../../../api/client";
import { objects } from "../../../api/queries";
import { Empty, Trouble } from "../../../components/parts";
import { absolute, type Range } from "../../../lib/graphs/range";
import { listText } from "../../../lib/graphs/value";
import { firstLine } from "../../../lib/runs/steps";
import { agoText, parseSpan, spanText } from "../../../lib/time";
import { toneOf } from "../../../lib/tone";
import { verdictOf } from "../../../lib/triggers/form/verdict";
import { type Trigger, testedBands } from "../../../lib/triggers/triggers";
import { MeasureGraphs } from "../MeasureGraphs";
import { DECIDING, useTrial } from "./useTrial";
import type { TriggerFormState } from "./useTriggerForm";

const RANGES = ["15m", "1h", "6h", "1d", "7d"].map((span) => ({
  value: `-${span}`,
  label: spanText(parseSpan(span) ?? 0),
}));
const REFRESH_MS = 30_000;

/** What the trigger would do, as it is typed: in one sentence, and on the graph of each condition. */
export function Preview({ form }: { form: TriggerFormState }) {
  const { value, cluster, parts, measured, unit } = form;
  const trial = useTrial(form);
  const [from, setFrom] = useState("-1h");
  const [zoomed, setZoomed] = useState<Range | null>(null);
  const trigger = { name: "", for: String(value["for"] ?? "0s") } as Trigger;
  // A graph that the form was opened from may know a unit that the peer does not.
  const measures = measured.measures?.map((one, at) => (parts && at === 0 ? { ...one, unit } : one));
  return (
    <section className="trigger-preview stack" aria-label="Preview">
      <div className="row">
        <h2>Preview</h2>
        <SegmentedControl
          className="push"
          size="xs"
          aria-label="Time range"
          data={RANGES}
          value={zoomed ? "" : from}
          onChange={(next) => {
            setFrom(next);
            setZoomed(null);
          }}
        />
      </div>
      {trial.error ? (
        <Trouble
          error={`It could not be tested: ${[...fieldErrors(trial.error).values()].join("; ") || trial.error.message}`}
          again={() => void trial.refetch()}
        />
      ) : (
        <Verdict form={form} result={trial.data} />
      )}
      {measures && (
        <div className="card graph">
          <MeasureGraphs
            measures={measures}
            range={zoomed ?? { from, to: "now" }}
            refresh={REFRESH_MS}
            height={220}
            bands={testedBands(trigger, trial.data?.firings ?? [], Date.now())}
            onZoom={(begin, end) => setZoomed(absolute(begin, end))}
            onReset={() => setZoomed(null)}
          />
        </div>
      )}
      {!trial.error && <Trouble error={measured.error} />}
      {!measured.isAsked && (
        <Empty
          title={
            parts
              ? "The graph needs a cluster and a complete expression."
              : `Choose a ${cluster ? "counter" : "cluster"} to see the graph.`
          }
        />
      )}
    </section>
  );
}

function Verdict({ form, result }: { form: TriggerFormState; result: ReturnType<typeof useTrial>["data"] }) {
  const { value, parts, isTestable } = form;
  const verdict = result && verdictOf(result, result.past, parts !== null && form.unknown.length === 0);
  const steps = value["job"]
    ? [`job ${value["job"]}`]
    : (Array.isArray(value["steps"]) ? value["steps"] : []).flatMap((step) => firstLine(step ?? {}) || []);
  const isOff = value["enabled"] === false;
  const { base } = form.edit;
  // An edit keeps the alerts that fire already, and runs no steps for them.
  const begins = !form.edited.saved || base["enabled"] === false;
  const firesNow = verdict?.state === "firing" && !isOff;
  const fires = firesNow && begins;
  const isChanged = DECIDING.some((field) => JSON.stringify(value[field]) !== JSON.stringify(base[field]));
  const cluster = useQuery(objects("cluster")).data?.find(({ name }) => name === form.cluster);
  const read = form.counters.filter(({ name }) => form.conditions.some(({ counter }) => counter === name));
  const [youngest] = [cluster, ...read]
    .flatMap((one) =>
      one?.created
        ? { name: `The ${one === cluster ? "cluster" : "counter"} ${one.name}`, at: Date.parse(one.created) }
        : [],
    )
    .sort((a, b) => b.at - a.at);
  const held = parseSpan(String(value["for"] ?? "")) ?? 0;
  const notes = [
    form.obstacle,
    verdict?.hosts.length && `On ${listText(verdict.hosts, 6)}.`,
    fires && steps.length > 0 && `Once it is saved, it runs ${listText(steps)}.`,
    firesNow &&
      !begins &&
      isChanged &&
      steps.length > 0 &&
      `Once it is saved, it runs ${listText(steps)} for each alert that does not fire yet.`,
    fires && parts && held > 0 && `It first waits for ${spanText(held)}.`,
    result &&
      youngest &&
      youngest.at > Date.parse(result.from) &&
      `${youngest.name} was created only ${agoText(youngest.at, Date.now())}.`,
    isOff && "The trigger is disabled, so it will do nothing.",
    result?.rolled_up_before &&
      "Older times were tested only on rollups or in coarse steps, so some firings may be missing.",
  ];
  return (
    <div className={`trigger-verdict tone-${toneOf(verdict?.state ?? "")}`} role="status">
      {verdict ? (
        <strong>{verdict.text}</strong>
      ) : isTestable ? (
        "Testing it against the past…"
      ) : (
        "It can't be tested against the past yet."
      )}
      <p className="small">{notes.filter(Boolean).join(" ")}</p>
    </div>
  );
}
