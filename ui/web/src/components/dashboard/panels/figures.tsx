import type { CSSProperties } from "react";
import { Link } from "react-router";
import { type Reading, readingText, scaleOf } from "../../../lib/dashboards/readings";
import { namedColour } from "../../../lib/graphs/colours";
import "./figures.css";
import type { ReadingsProps } from "./props";

export function tint(color: string | undefined): CSSProperties {
  return (color ? { "--tint": namedColour(color) } : {}) as CSSProperties;
}

function keyOf({ query, labels }: Reading): string {
  return JSON.stringify([query, labels]);
}

export function HostLink({ name }: { name: string }) {
  return <Link to={`/hosts/${encodeURIComponent(name)}`}>{name}</Link>;
}

function Name({ reading: { name, labels } }: { reading: Reading }) {
  return (
    <span className="board-name cut" title={name}>
      {name === labels["node"] ? <HostLink name={name} /> : name}
    </span>
  );
}

export function Numbers({ panel, readings, zone }: ReadingsProps) {
  const texts = readings.map(({ name, value, format = panel }) =>
    panel.shows === "name" ? name : readingText(value, format, zone),
  );
  const hasNames = panel.shows ? panel.shows === "both" : readings.length > 1;
  const letters = Math.max(4, ...texts.map((text) => text.length));
  return (
    <ul className="board-tiles" style={{ "--letters": letters } as CSSProperties}>
      {readings.map((reading, index) => (
        <li key={keyOf(reading)} style={tint(reading.color)}>
          {hasNames && <Name reading={reading} />}
          <div className="board-figure">
            {reading.trend && (
              <svg className="board-trend" viewBox="0 0 100 20" preserveAspectRatio="none" aria-hidden>
                <path d={reading.trend} vectorEffect="non-scaling-stroke" />
              </svg>
            )}
            <strong className="board-value" title={texts[index]}>
              {texts[index]}
            </strong>
          </div>
        </li>
      ))}
    </ul>
  );
}

/** A part of a gauge's arc, whose whole is 240 degrees. */
function Arc({
  radius,
  from = 0,
  to = 1,
  ...rest
}: {
  radius: number;
  from?: number;
  to?: number;
  className: string;
  style?: CSSProperties;
}) {
  const x = radius * Math.cos(Math.PI / 6);
  return (
    <path
      d={`M${-x} ${radius / 2}A${radius} ${radius} 0 1 1 ${x} ${radius / 2}`}
      pathLength={1}
      strokeDasharray={`0 ${from} ${to - from} 2`}
      {...rest}
    />
  );
}

export function Gauges({ panel, readings, zone }: ReadingsProps) {
  return (
    <ul className="board-tiles">
      {readings.map((reading) => {
        const { format = panel } = reading;
        const part = scaleOf(readings, format);
        const zones = [...new Map(format.thresholds?.map(({ from, color }) => [part(from ?? null), color]))].sort(
          ([one], [other]) => one - other,
        );
        const text = readingText(reading.value, format, zone);
        return (
          <li key={keyOf(reading)} style={tint(reading.color)}>
            <div className="board-figure">
              <svg viewBox="-52 -52 104 80" role="img" aria-label={text}>
                {zones.map(([from, color], index) => (
                  <Arc
                    key={from}
                    className="board-zone"
                    radius={50}
                    from={from}
                    to={zones[index + 1]?.[0] ?? 1}
                    style={tint(color)}
                  />
                ))}
                <Arc className="board-track" radius={42} />
                <Arc className="board-fill" radius={42} to={part(reading.value)} />
                <text className="board-value" y={6} fontSize={Math.min(18, 105 / text.length)}>
                  {text}
                </text>
              </svg>
            </div>
            {readings.length > 1 && <Name reading={reading} />}
          </li>
        );
      })}
    </ul>
  );
}

export function Bars({ panel, readings, zone }: ReadingsProps) {
  return (
    <ul className="board-bar-list">
      {readings.map((reading) => (
        <li key={keyOf(reading)} style={tint(reading.color)}>
          <Name reading={reading} />
          <span className="board-bar">
            <span style={{ width: `${100 * scaleOf(readings, reading.format ?? panel)(reading.value)}%` }} />
          </span>
          <span className="num">{readingText(reading.value, reading.format ?? panel, zone)}</span>
        </li>
      ))}
    </ul>
  );
}
