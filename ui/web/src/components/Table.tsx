import { useMediaQuery } from "@mantine/hooks";
import { type ReactNode, useState } from "react";
import { countText } from "../lib/graphs/value";
import { type Key, sorted } from "../lib/sort";
import { Icon } from "./Icon";
import "./Table.css";

export interface Column<T> {
  title: string;
  cell: (item: T) => ReactNode;
  /** Numbers are aligned to the right. On narrow screens they have their title before them. */
  number?: boolean;
  /** As narrow as its content. */
  tight?: boolean;
  /** On narrow screens it appears only in an opened row. */
  minor?: boolean;
  /** The value by which a click on the title sorts the rows. */
  sort?: (item: T) => Key;
  /** The first click sorts from the highest value down. That is the default for numbers. */
  downFirst?: boolean;
}

export interface Order {
  title: string;
  isDown: boolean;
}

const ROWS_AT_ONCE = 200;

interface Props<T> {
  items: readonly T[];
  columns: Column<T>[];
  id: (item: T) => string | number;
  label: string;
  /** For a page that offers further rows itself: only so many are drawn, after all were sorted. */
  limit?: number;
  /** For a page that sorts the `items` itself, for example by an order in its address. */
  order?: Order | null;
  onOrder?: (order: Order) => void;
  /** Drawn in place of the `items`, each below its head. */
  sections?: { key: string; head: ReactNode; items: readonly T[] }[];
  /** The ids of the ticked rows. The box in the head ticks all items, also those that are not drawn. */
  selected?: ReadonlySet<string>;
  onSelect?: (ids: Set<string>) => void;
}

/** A table. On narrow screens a row takes at most two lines, and can be opened to show all its cells. */
export function Table<T>(props: Props<T>) {
  const { items, columns, id, label, limit, sections, selected, onSelect } = props;
  const [ownOrder, setOrder] = useState<Order | null>(null);
  const { order = ownOrder, onOrder = setOrder } = props;
  const [drawn, setDrawn] = useState(ROWS_AT_ONCE);
  const by = columns.find((column) => column.title === ownOrder?.title)?.sort;
  const rows = (by ? sorted(items, by, ownOrder?.isDown ?? false) : items).slice(0, limit ?? drawn);
  const isNarrow = useMediaQuery("(max-width: 860px)", false, { getInitialValueInEffect: false });
  const tick = (name: string, some: readonly T[]) =>
    selected &&
    onSelect && <Tick name={name} ids={some.map((one) => String(id(one)))} selected={selected} onSelect={onSelect} />;
  const rowOf = (item: T) => (
    <Row key={id(item)} canOpen={isNarrow}>
      {selected && <td className="tick">{tick(String(id(item)), [item])}</td>}
      {columns.map((column, index) => (
        <td
          key={column.title}
          data-label={index === 0 ? undefined : column.title}
          className={`${column.number ? "n" : ""}${column.tight ? " tight" : ""}${column.minor ? " minor" : ""}`}
        >
          <div className="cell">{column.cell(item)}</div>
        </td>
      ))}
    </Row>
  );
  return (
    <div className="card scroll">
      <table className="t compact" aria-label={label}>
        <thead>
          <tr>
            {selected && (
              <th scope="col" className="tick">
                {tick("all", items)}
              </th>
            )}
            {columns.map((column) => (
              <Title key={column.title} column={column} order={order} onOrder={onOrder} />
            ))}
            {isNarrow && <th scope="col">Details</th>}
          </tr>
        </thead>
        {sections?.map(({ key, head, items }) => (
          <tbody key={key}>
            <tr className="section">
              <th scope="rowgroup" colSpan={columns.length + Number(Boolean(selected)) + Number(isNarrow)}>
                {head}
              </th>
            </tr>
            {items.map(rowOf)}
          </tbody>
        )) ?? <tbody>{rows.map(rowOf)}</tbody>}
      </table>
      {limit === undefined && items.length > drawn && (
        <p className="pad small quiet">
          {countText(drawn)} of {countText(items.length)} rows.{" "}
          <button type="button" className="linkish" onClick={() => setDrawn(drawn + ROWS_AT_ONCE)}>
            Show more rows
          </button>
        </p>
      )}
    </div>
  );
}

function Title<T>(props: { column: Column<T>; order: Order | null; onOrder: (order: Order) => void }) {
  const { title, number, sort, downFirst = Boolean(number) } = props.column;
  const own = props.order?.title === title ? props.order : undefined;
  return (
    <th className={number ? "n" : undefined} scope="col" aria-sort={own && (own.isDown ? "descending" : "ascending")}>
      {sort ? (
        <button
          type="button"
          className="order"
          onClick={() => props.onOrder({ title, isDown: own ? !own.isDown : downFirst })}
        >
          {title}
        </button>
      ) : (
        title
      )}
    </th>
  );
}

function Row({ canOpen, children }: { canOpen: boolean; children: ReactNode }) {
  const [isOpen, setOpen] = useState(false);
  return (
    <tr className={isOpen ? "opened" : "closed"}>
      {children}
      {canOpen && (
        <td className="opener">
          <button type="button" aria-label="Whole row" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
            <Icon name={isOpen ? "up" : "down"} size={14} />
          </button>
        </td>
      )}
    </tr>
  );
}

/** A box that ticks one row or many. */
function Tick(props: {
  name: string;
  ids: string[];
  selected: ReadonlySet<string>;
  onSelect: (ids: Set<string>) => void;
}) {
  const { name, ids, selected, onSelect } = props;
  const count = ids.filter((id) => selected.has(id)).length;
  const isAll = count > 0 && count === ids.length;
  return (
    <input
      type="checkbox"
      aria-label={`Select ${name}`}
      checked={isAll}
      ref={(box) => {
        if (box) {
          box.indeterminate = count > 0 && !isAll;
        }
      }}
      onChange={() => {
        const own = new Set(ids);
        onSelect(new Set(isAll ? [...selected].filter((id) => !own.has(id)) : [...selected, ...ids]));
      }}
    />
  );
}
