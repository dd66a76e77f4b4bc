import { Menu, Modal } from "@mantine/core";
import { type CSSProperties, type ReactNode, useMemo, useState } from "react";
import { expandText } from "../../lib/dashboards/interpolate";
import { boxesOf, readingOrder } from "../../lib/dashboards/layout";
import { type ShownPanel, type ShownRow, shownRows } from "../../lib/dashboards/repeat";
import type { Dashboard, Panel, Spot } from "../../lib/dashboards/types";
import { plural } from "../../lib/graphs/value";
import { BoardMarks } from "../graph/BoardMarks";
import { Icon } from "../Icon";
import { PanelCard } from "./PanelCard";
import type { Board } from "./useBoard";

interface Props {
  dashboard: Dashboard;
  board: Board;
  onEdit?: ((spot: Spot) => void) | undefined;
  /** Lays out the graphs of the first row, in place of that row. Only the first of them then has marks. */
  arrange?: Arrange | undefined;
}

export type Arrange = (graphs: ReactNode[]) => ReactNode;

const isGraph = ({ panel }: ShownPanel) => panel.type === "graph";

/** The rows of a dashboard, and the panel that the address asks to see large. */
export function Rows({ dashboard, board, onEdit, arrange }: Props) {
  const { params, change } = board.view;
  const rows = useMemo(() => shownRows(dashboard.rows ?? [], board.variables), [dashboard.rows, board.variables]);
  const large = rows.flatMap((row) => row.panels.filter((one) => addressOf(row, one) === params.get("panel")))[0];
  const card = (row: ShownRow, one: ShownPanel) => (
    <PanelCard panel={one.panel} board={{ ...board, variables: one.variables }} isCovered={large !== undefined}>
      <Menu.Item leftSection={<Icon name="show" size={14} />} onClick={() => change({ panel: addressOf(row, one) })}>
        View large
      </Menu.Item>
      {onEdit && (
        <Menu.Item
          leftSection={<Icon name="edit" size={14} />}
          onClick={() => onEdit({ row: row.index, panel: one.index })}
        >
          Edit
        </Menu.Item>
      )}
    </PanelCard>
  );
  return (
    <BoardMarks dashboard={dashboard} board={board} marked={arrange && rows[0]?.panels.find(isGraph)?.panel.title}>
      {rows.map((row) => (
        <Foldable key={`${row.index} ${row.copy}`} shown={row}>
          {row.notes.map((note) => (
            <p key={note} className="plot-note">
              {note}
            </p>
          ))}
          {arrange && row.index === 0 ? (
            arrange(row.panels.filter(isGraph).map((one) => card(row, one)))
          ) : (
            <Grid panels={row.panels.map(({ panel }) => panel)}>
              {(_, at) => row.panels[at] && card(row, row.panels[at])}
            </Grid>
          )}
        </Foldable>
      ))}
      <Modal
        opened={large !== undefined}
        onClose={() => change({ panel: null })}
        size="100%"
        xOffset="2vw"
        title={dashboard.title || dashboard.name}
      >
        <div className="board-large">
          {large && <PanelCard panel={large.panel} board={{ ...board, variables: large.variables }} />}
        </div>
      </Modal>
    </BoardMarks>
  );
}

/** `ROW-PANEL`, and for a later copy also which one of the row and of the panel it is. */
function addressOf(row: ShownRow, panel: ShownPanel): string {
  const copies = row.copy > 0 || panel.copy > 0 ? [row.copy, panel.copy] : [];
  return [row.index, panel.index, ...copies].join("-");
}

function Foldable({ shown: { row, panels, variables }, children }: { shown: ShownRow; children: ReactNode }) {
  const [chosen, setOpen] = useState<boolean>();
  const isOpen = chosen ?? !row.collapsed;
  if (!row.title && !row.collapsed) {
    return children;
  }
  return (
    <>
      <h2 className="board-row">
        <button type="button" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
          <Icon name={isOpen ? "down" : "right"} size={14} />
          <span className="cut">{expandText(row.title || "More", variables.bindings)}</span>
          {!isOpen && <span className="quiet small">{plural(panels.length, "panel")}</span>}
        </button>
      </h2>
      {isOpen && children}
    </>
  );
}

/** Panels at their places. They are in reading order, for the Tab key and for narrow screens. */
export function Grid({ panels, children }: { panels: Panel[]; children: (panel: Panel, index: number) => ReactNode }) {
  const boxes = boxesOf(panels);
  return (
    <div className="board-grid">
      {readingOrder(boxes).map((index) => {
        const [panel, box] = [panels[index], boxes[index]];
        return (
          panel &&
          box && (
            <div
              key={index}
              className={box.w <= 6 && ["number", "gauge"].includes(panel.type) ? "board-small" : undefined}
              style={{ "--x": box.x + 1, "--y": box.y + 1, "--w": box.w, "--h": box.h } as CSSProperties}
            >
              {children(panel, index)}
            </div>
          )
        );
      })}
    </div>
  );
}
