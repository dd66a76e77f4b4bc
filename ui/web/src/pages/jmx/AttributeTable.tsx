import { Button } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import type { Schemas } from "../../api/client";
import { objects } from "../../api/queries";
import { Icon } from "../../components/Icon";
import { isReadOn } from "../../lib/fleet/fleet";
import { guessedUnit, isCountable, matches, type Row, shownValue, typeText } from "../../lib/fleet/mbeans";
import { bytesText } from "../../lib/graphs/value";
import "../../components/Table.css";
import "./AttributeTable.css";

/** Longer values are cut. Their tooltip has more. */
const CHARS_MAX = 300;
const TITLE_MAX = 4000;

interface Shown {
  row: Row;
  attribute: Schemas["MbeanAttribute"];
}

interface Place {
  node: string;
  jvm: string;
  cluster: string;
  mbean: string;
}

/** Attributes with their values. Composite values are followed by their parts. Each row has its counters, if any. */
export function AttributeTable({
  rows,
  place,
  onCount,
}: {
  rows: Shown[];
  place: Place;
  /** Makes a counter of a row; `null` for those who may not. */
  onCount: ((row: Row) => void) | null;
}) {
  const counters = (useQuery(objects("counter")).data ?? []).filter(
    (counter) =>
      counter.type === "jmx" && isReadOn(counter, place.cluster) && matches(counter.mbean ?? "", place.mbean),
  );
  return (
    <div className="card scroll">
      <table className="t attributes" aria-label="Attributes">
        <thead>
          <tr>
            <th scope="col">Attribute</th>
            <th scope="col">Value</th>
            <th scope="col">Counter</th>
          </tr>
        </thead>
        <tbody>
          {rows.map(({ row, attribute }) => {
            const own = counters.filter(
              (one) => one.type === "jmx" && one.attribute === row.attribute && (one.key ?? "") === row.key,
            );
            const canCount = onCount && own.length === 0 && !attribute.error && isCountable(row.value);
            return (
              <tr key={`${row.attribute}/${row.key}`} className={row.depth > 0 ? "part" : undefined}>
                <td>
                  <Name row={row} attribute={attribute} />
                </td>
                <td>
                  <div className="cell">
                    <Value row={row} attribute={attribute} />
                  </div>
                </td>
                <td className="tight">
                  <div className="cell">
                    {own.map(({ name }) => (
                      <CounterLink key={name} counter={name} place={place} />
                    ))}
                    {canCount && <CountButton row={row} onCount={onCount} />}
                  </div>
                </td>
              </tr>
            );
          })}
        </tbody>
      </table>
    </div>
  );
}

/** An attribute with its type, or a part of one, further to the right the deeper it lies. */
function Name({ row: { depth, attribute: name, part }, attribute }: Shown) {
  const about = attribute.description === attribute.name ? undefined : attribute.description || undefined;
  return (
    <div className="cell" style={{ paddingLeft: Math.max(0, depth - 1) * 14 }} title={about}>
      <span className={depth === 0 ? "attribute" : "quiet"}>{depth === 0 ? name : part}</span>
      {depth === 0 && <span className="quiet small type">{typeText(attribute.type)}</span>}
    </div>
  );
}

function CounterLink({ counter, place }: { counter: string; place: Place }) {
  const search = new URLSearchParams({
    cluster: place.cluster,
    node: place.node,
    jvm: place.jvm,
    counter,
    from: "-15m",
  });
  return (
    <Link className="link" to={`/monitor?${search}`}>
      {counter}
    </Link>
  );
}

function CountButton({ row, onCount }: { row: Row; onCount: (row: Row) => void }) {
  return (
    <Button
      size="compact-xs"
      leftSection={<Icon name="plus" size={11} />}
      aria-label={`Create a counter of ${[row.attribute, row.key].filter(Boolean).join(".")}`}
      onClick={() => onCount(row)}
    >
      Counter
    </Button>
  );
}

function Value({ row, attribute }: Shown) {
  if (attribute.error) {
    return <span className="wrong">{attribute.error}</span>;
  }
  if (!attribute.readable) {
    return <span className="quiet">can only be set</span>;
  }
  if (row.value === undefined) {
    return attribute.value === undefined || attribute.value === null ? <span className="quiet">null</span> : null;
  }
  const text = shownValue(row.value);
  const isNumber = typeof row.value === "number";
  const isBytes = isNumber && guessedUnit(row.attribute, row.key) === "bytes" && Number(row.value) >= 10_240;
  return (
    <span className={isNumber ? "num" : "mono"} title={text.length > CHARS_MAX ? text.slice(0, TITLE_MAX) : undefined}>
      {text.length > CHARS_MAX ? `${text.slice(0, CHARS_MAX)}…` : text}
      {isBytes && <span className="quiet small"> {bytesText(Number(row.value))}</span>}
    </span>
  );
}
