import { Button, Popover, TextInput, type TextInputProps } from "@mantine/core";
import { useState } from "react";
import { usePrefs } from "../app/prefs";
import { isReadable, isRelative, PERIODS, periodOf, RANGES, type Range, rangeIn, rangeText } from "../lib/graphs/range";
import { inputText, momentText, type Zone } from "../lib/time";
import { momentIn } from "../lib/typed/moment";

interface Props {
  /** `null` if everything is shown. */
  range: Range | null;
  onChange: (range: Range | null) => void;
  /** Gets a period of the calendar in words, in place of `onChange`. */
  onPeriod?: (words: Range) => void;
  /** Whether everything can be asked for. */
  all?: boolean;
}

/** A button that names the time which is shown, and opens a choice of others. */
export function RangePicker({ range, onChange, onPeriod, all = false }: Props) {
  const { zone } = usePrefs();
  const [open, setOpen] = useState(false);
  const choose = (next: Range | null) => {
    onChange(next);
    setOpen(false);
  };
  const choosePeriod = (words: Range) => {
    if (onPeriod) {
      onPeriod(words);
    } else {
      onChange(rangeIn(words.from, words.to, zone));
    }
    setOpen(false);
  };
  const period = range && periodOf(range, Date.now(), zone);
  return (
    <Popover opened={open} onChange={setOpen} position="bottom-end" trapFocus withinPortal>
      {range && !isReadable(range, Date.now()) && (
        <span className="problem small anywhere" role="alert">
          The address has no valid range: {range.from} to {range.to}.
        </span>
      )}
      <Popover.Target>
        <Button onClick={() => setOpen(!open)} aria-expanded={open}>
          <span className="num">{range ? rangeText(range, Date.now(), zone) : "Any time"}</span>
        </Button>
      </Popover.Target>
      <Popover.Dropdown>
        <div className="stack" style={{ width: 250 }}>
          <div className="row tight">
            {all && (
              <Button size="compact-xs" variant={range ? "default" : "filled"} onClick={() => choose(null)}>
                Any time
              </Button>
            )}
            {RANGES.map((one) => (
              <Button
                key={one.from}
                size="compact-xs"
                variant={range?.from === one.from && isRelative(range) ? "filled" : "default"}
                onClick={() => choose({ from: one.from, to: "now" })}
              >
                {one.label}
              </Button>
            ))}
          </div>
          <div className="row tight">
            {PERIODS.map((one) => (
              <Button
                key={one.from}
                size="compact-xs"
                variant={one === period ? "filled" : "default"}
                onClick={() => choosePeriod(one)}
              >
                {one.label}
              </Button>
            ))}
          </div>
          <FromTo range={range ?? { from: "-24h", to: "now" }} onChange={choose} />
        </div>
      </Popover.Dropdown>
    </Popover>
  );
}

const ORDER: TextInputProps["inputWrapperOrder"] = ["label", "input", "description", "error"];
const NO_TIME = "Write a time such as 2026-12-28 22:00, yesterday or now-6h.";

/** The end of a range as one would type it. */
function endText(end: string, zone: Zone): string {
  return /^\d{1,14}$/.test(end) ? inputText(Number(end), zone).replace("T", " ") : end.replace(/^-/, "now-");
}

/** Takes two moments. It begins with those that are shown. */
function FromTo({ range, onChange }: { range: Range; onChange: (range: Range) => void }) {
  const { zone } = usePrefs();
  const [begin, setBegin] = useState(endText(range.from, zone));
  const [end, setEnd] = useState(endText(range.to, zone));
  const now = Date.now();
  const [from, to] = [momentIn(begin, now, zone), momentIn(end || "now", now, zone, true)];
  const typed = from !== null && to !== null ? rangeIn(begin, end, zone, now) : null;
  const isRight = typed !== null && isReadable(typed, now);
  const common = { size: "xs", autoComplete: "off", autoCapitalize: "none", inputWrapperOrder: ORDER };
  return (
    <form
      className="stack"
      onSubmit={(event) => {
        event.preventDefault();
        // React would pass the event on to a form around the button.
        event.stopPropagation();
        if (isRight) {
          onChange(typed);
        }
      }}
    >
      <TextInput
        {...common}
        label={`From (${zone})`}
        value={begin}
        description={from !== null && momentText(from, zone, now)}
        error={from === null && NO_TIME}
        onChange={(event) => setBegin(event.currentTarget.value)}
      />
      <TextInput
        {...common}
        label={`To (${zone})`}
        placeholder="now"
        value={end}
        description={to !== null && momentText(to, zone, now)}
        error={to === null ? NO_TIME : typed && !isRight && "It has to be after the beginning."}
        onChange={(event) => setEnd(event.currentTarget.value)}
      />
      <Button type="submit" variant="filled" disabled={!isRight}>
        Show
      </Button>
    </form>
  );
}
