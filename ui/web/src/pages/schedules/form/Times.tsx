import { Autocomplete, SegmentedControl, TextInput } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { useRef } from "react";
import { timeZones } from "../../../api/schedules";
import { type FormState, MONO } from "../../../components/form/field";
import { SpanField } from "../../../components/form/SpanField";
import { Trouble, Wait, Words } from "../../../components/parts";
import { Caution } from "../../../components/runs/Caution";
import { timesText } from "../../../lib/runs/schedules";
import { cronText, PRESETS, pitfallsOf } from "../../../lib/schedules/cron";
import type { Draft } from "../../../lib/schedules/form";
import { zoneNamed, zonesWith } from "../../../lib/schedules/zones";
import { TimeList } from "../TimeList";
import { errorAt, setAt } from "./inputs";
import type { Preview } from "./usePreview";

const KINDS = [
  { value: "cron", label: "At certain times" },
  { value: "every", label: "At an interval" },
];

interface Props {
  state: FormState;
  preview: Preview;
}

/** The inputs for the times, beside what they mean. */
export function Times({ state, preview }: Props) {
  const { cron, time_zone, every, ...rest }: Draft = state.value;
  const isInterval = every !== undefined && every !== null;
  // What was typed for the other kind of times comes back with it.
  const aside = useRef<Record<string, Draft>>({ every: { every: "" } });
  const choose = (kind: string) => {
    aside.current = {
      ...aside.current,
      ...(isInterval && { every: { every } }),
      ...((cron || !isInterval) && { cron: { ...(cron && { cron }), ...(time_zone && { time_zone }) } }),
    };
    state.onChange({ ...rest, ...aside.current[kind] });
  };
  return (
    <div className="card pad schedule-times">
      <div className="stack">
        <div>
          <SegmentedControl
            size="xs"
            aria-label="Kind of times"
            data={KINDS}
            value={isInterval ? "every" : "cron"}
            onChange={choose}
          />
        </div>
        {isInterval && (
          <SpanField
            label="Every"
            required
            description="Counted from midnight UTC: 1 hour runs on each full hour."
            placeholder="such as 10 minutes"
            value={String(every)}
            error={errorAt(state, ["every"])}
            onChange={(text) => setAt(state, ["every"], text)}
          />
        )}
        {(!isInterval || cron) && <Cron state={state} />}
        {(!isInterval || time_zone) && <Zone state={state} />}
      </div>
      <section className="stack schedule-preview" aria-label="Preview" aria-busy={preview.isGiven && preview.isStale}>
        <Meaning state={state} preview={preview} />
      </section>
    </div>
  );
}

function Cron({ state }: { state: FormState }) {
  const typed = String(state.value["cron"] ?? "");
  const set = (text: string) => setAt(state, ["cron"], text || undefined);
  return (
    <>
      <TextInput
        label="Times (cron)"
        required
        description="Minute, hour, day of the month, month, day of the week."
        placeholder="such as 0 3 * * *"
        autoComplete="off"
        spellCheck={false}
        styles={MONO}
        value={typed}
        error={errorAt(state, ["cron"])}
        onChange={(event) => set(event.currentTarget.value)}
      />
      <div>
        {PRESETS.map(({ label, cron }) => (
          <button key={cron} type="button" className="tag" aria-pressed={cron === typed} onClick={() => set(cron)}>
            {label}
          </button>
        ))}
      </div>
    </>
  );
}

function Zone({ state }: { state: FormState }) {
  const known = useQuery(timeZones).data ?? [];
  const own = Intl.DateTimeFormat().resolvedOptions().timeZone;
  const zones = [...new Set([...(known.includes(own) ? [own] : []), "UTC", ...known])];
  const typed = String(state.value["time_zone"] ?? "");
  const set = (text: string) => text !== typed && setAt(state, ["time_zone"], text || undefined);
  return (
    <Autocomplete
      label="Time zone"
      description="Type a city to search. If empty, UTC."
      placeholder="UTC"
      selectFirstOptionOnChange
      data={zones.includes(typed) ? [...new Set([typed, ...zones])] : zonesWith(zones, typed)}
      filter={({ options }) => options}
      comboboxProps={{ keepMounted: false }}
      value={typed}
      error={errorAt(state, ["time_zone"])}
      onChange={set}
      onBlur={() => set(zoneNamed(zones, typed))}
    />
  );
}

function Meaning({ state, preview: { isGiven, data, isStale, error, errors } }: Props) {
  if (!isGiven || errors.size > 0) {
    return (
      <p className="quiet">
        {isGiven ? "Correct the marked fields" : "Type or choose the times"} to see when it will run.
      </p>
    );
  }
  if (error || !data) {
    return error ? <Trouble error={error} /> : <Wait lines={5} />;
  }
  const { cron, times, most_a_day: most, asked } = data;
  const words = cron ? cronText(cron) : timesText(asked);
  const zone = asked.time_zone ?? "UTC";
  return (
    <>
      {words && <strong role="status">{words}</strong>}
      {(cron ? pitfallsOf(cron, most) : []).map(({ text, instead }) => (
        <Caution key={text}>
          <Words text={text} />{" "}
          {instead && (
            <button
              type="button"
              className="linkish"
              disabled={isStale}
              onClick={() => setAt(state, ["cron"], instead)}
            >
              Use <code>{instead}</code>
            </button>
          )}
        </Caution>
      ))}
      <p className="quiet small">
        Next times ({zone}){most > 1 && `, up to ${most} a day`}
      </p>
      <TimeList times={times} zone={zone} />
    </>
  );
}
