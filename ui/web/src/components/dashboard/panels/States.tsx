import { type CSSProperties, useMemo } from "react";
import { usePrefs } from "../../../app/prefs";
import type { Format } from "../../../lib/dashboards/readings";
import { stripsOf } from "../../../lib/dashboards/states";
import { momentText } from "../../../lib/time";
import type { GraphProps } from "../../graph/props";
import "./figures.css";

/** Of the range. Points are further apart, so a state this short has come and gone between two of them. */
const BRIEF_PERCENT = 0.25;

/** A strip over time for each series, in the colours of its values. */
export function States({ data, labels, from, to, nothing, format }: GraphProps & { format: Format }) {
  const { zone } = usePrefs();
  const { strips, states } = useMemo(() => stripsOf(data, format), [data, format]);
  const share = (time: number) => 100 * Math.max(0, Math.min(1, (time - from) / (to - from)));
  const tint = (colour: string) => ({ "--tint": colour }) as CSSProperties;
  if (data.times.length === 0) {
    return <p className="board-nothing">{nothing ?? "No samples in this range."}</p>;
  }
  return (
    <>
      <div className="board-scroll" tabIndex={labels.length > 1 ? 0 : undefined}>
        <ul className="board-bar-list board-strips">
          {labels.map((label, row) => (
            <li key={label}>
              <span className="board-name cut" title={label}>
                {label}
              </span>
              <span className="board-strip">
                {strips[row]?.map((one) => (
                  <span
                    key={one.from}
                    className={share(one.to) - share(one.from) < BRIEF_PERCENT ? "brief" : undefined}
                    title={`${one.text}: ${momentText(one.from, zone)} to ${momentText(one.to, zone)}`}
                    style={{ ...tint(one.colour), left: `${share(one.from)}%`, right: `${100 - share(one.to)}%` }}
                  >
                    {share(one.to) - share(one.from) > 2.5 * one.text.length && one.text}
                  </span>
                ))}
              </span>
            </li>
          ))}
        </ul>
      </div>
      <p className="board-states">
        {states.map(({ text, colour }) => (
          <span key={text}>
            <i className="dot" style={{ background: colour }} /> {text}
          </span>
        ))}
        <span className="push num">
          {momentText(from, zone)} to {momentText(to, zone)}
        </span>
      </p>
    </>
  );
}
