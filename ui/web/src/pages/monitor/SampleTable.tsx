import { usePrefs } from "../../app/prefs";
import "../../components/Table.css";
import type { Aligned } from "../../lib/graphs/series";
import { valueText } from "../../lib/graphs/value";
import { momentText } from "../../lib/time";

const ROWS_MAX = 200;
const COLUMNS_MAX = 50;

/** The points of a graph as a table, the newest first. */
export function SampleTable({
  name,
  unit,
  labels: all,
  aligned: { times, values },
}: {
  name: string;
  unit: string;
  labels: string[];
  aligned: Aligned;
}) {
  const { zone } = usePrefs();
  const labels = all.slice(0, COLUMNS_MAX);
  const first = Math.max(0, times.length - ROWS_MAX);
  const rows = times.slice(first).map((time, at) => ({ time, index: first + at }));
  return (
    <>
      <div className="card scroll" style={{ maxHeight: 520 }}>
        <table className="t" aria-label={`Samples of ${name}`}>
          <thead>
            <tr>
              <th scope="col">Time</th>
              {labels.map((label) => (
                <th key={label} scope="col" className="n">
                  {label}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {rows.reverse().map(({ time, index }) => (
              <tr key={time}>
                <td className="num tight">{momentText(time * 1000, zone)}</td>
                {labels.map((label, row) => {
                  const value = values[row]?.[index];
                  return (
                    <td key={label} className="n">
                      {value === undefined ? "" : valueText(value, unit)}
                    </td>
                  );
                })}
              </tr>
            ))}
          </tbody>
        </table>
      </div>
      {(first > 0 || all.length > COLUMNS_MAX) && (
        <p className="quiet small">
          The newest {rows.length} of the graph's {times.length} points
          {all.length > COLUMNS_MAX && `, of the first ${COLUMNS_MAX} series`}.
        </p>
      )}
    </>
  );
}
