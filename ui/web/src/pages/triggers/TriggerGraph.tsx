import { useQuery } from "@tanstack/react-query";
import { useEffect, useRef } from "react";
import type { Schemas } from "../../api/client";
import { measures } from "../../api/measures";
import { client, firings as firingsOf, runsSince, triggerState } from "../../api/queries";
import { NotLoaded } from "../../components/parts";
import { marksOf } from "../../lib/graphs/marks";
import { type Range, resolve } from "../../lib/graphs/range";
import { onlyCluster } from "../../lib/triggers/clusters";
import { questionOf } from "../../lib/triggers/measures";
import { bandsOf, type Trigger, testedBands } from "../../lib/triggers/triggers";
import { MeasureGraphs } from "./MeasureGraphs";

/** What a trigger's graph shows at first. */
export const START: Range = { from: "-15m", to: "now" };

interface Props {
  trigger: Trigger;
  range: Range;
  /** How often it is read again, in ms. */
  refresh?: number | false;
  /** The firings that a test has found. Without them the graph shows those that happened. */
  firings?: Schemas["TestFiring"][];
  onZoom?: (from: number, to: number) => void;
  onReset?: () => void;
}

/** What a trigger measures, with its firings and its runs. */
export function TriggerGraph({ trigger, firings, ...view }: Props) {
  const query = useQuery(measures(questionOf(trigger)));
  const { state, marks, bands } = usePast(trigger, view.range, firings);
  useReadAgain(view.range.to === "now" ? state?.state : undefined);
  if (!query.data) {
    return <NotLoaded query={query} lines={1} chart />;
  }
  const menu = { cluster: onlyCluster(trigger) };
  return <MeasureGraphs {...view} {...{ marks, bands, menu }} measures={query.data.measures} height={220} />;
}

/** When a trigger fired and which runs it started, or the firings that a test has found. */
function usePast(trigger: Trigger, range: Range, firings: Props["firings"]) {
  // A trigger that is tested may not be saved yet.
  const enabled = !firings;
  const now = Date.now();
  const { from, to } = resolve(range, now);
  const past = useQuery({ ...firingsOf(trigger.name, from), enabled }).data ?? [];
  const state = useQuery({ ...triggerState(trigger.name), enabled }).data;
  const started = useQuery({ ...runsSince({ trigger: trigger.name }, from), enabled }).data ?? [];
  return {
    state,
    marks: firings ? [] : marksOf(started),
    bands: firings ? testedBands(trigger, firings, to) : bandsOf(trigger, past, state, now),
  };
}

/** Reads again as soon as the trigger's state changes, so that the samples which changed it are seen at once. */
function useReadAgain(state: string | undefined): void {
  const known = useRef(state);
  useEffect(() => {
    // The first state that is read is not a change.
    if (known.current !== undefined && state !== undefined) {
      void client.invalidateQueries({ queryKey: ["samples"] });
    }
    known.current = state;
  }, [state]);
}
