import { Menu, Modal } from "@mantine/core";
import { type CSSProperties, type ReactNode, useState } from "react";
import { panelAt } from "../../lib/dashboards/edit";
import { expandText } from "../../lib/dashboards/interpolate";
import { boxesOf, readingOrder } from "../../lib/dashboards/layout";
import type { Dashboard, Panel, Row, Spot } from "../../lib/dashboards/types";
import { plural } from "../../lib/graphs/value";
import { BoardMarks } from "../graph/BoardMarks";
import { Icon } from "../Icon";
import { PanelCard } from "./PanelCard";
import type { Board } from "./useBoard";

interface Props {
  dashboard: Dashboard;
  board: Board;
  onEdit?: ((spot: Spot) => void) | undefined;
}

/** The rows of a dashboard, and the panel that the address asks to see large. */
export function Rows({ dashboard, board, onEdit }: Props) {
  const { params, change } = board.view;
  const [row = -1, panel = -1] = params.get("panel")?.split("-").map(Number) ?? [];
  const large = panelAt(dashboard, { row, panel });
  const card = (one: Panel, spot: Spot) => (
    <PanelCard panel={one} board={board} isCovered={large !== undefined}>
      <Menu.Item
        leftSection={<Icon name="show" size={14} />}
        onClick={() => change({ panel: `${spot.row}-${spot.panel}` })}
      >
        View large
      </Menu.Item>
      {onEdit && (
        <Menu.Item leftSection={<Icon name="edit" size={14} />} onClick={() => onEdit(spot)}>
          Edit
        </Menu.Item>
      )}
    </PanelCard>
  );
  return (
    <BoardMarks dashboard={dashboard} board={board}>
      {dashboard.rows?.map((one, index) => (
        // biome-ignore lint/suspicious/noArrayIndexKey: rows have no names
        <Foldable key={index} row={one} board={board}>
          <Grid panels={one.panels}>{(shown, at) => card(shown, { row: index, panel: at })}</Grid>
        </Foldable>
      ))}
      <Modal
        opened={large !== undefined}
        onClose={() => change({ panel: null })}
        size="100%"
        xOffset="2vw"
        title={dashboard.title || dashboard.name}
      >
        <div className="board-large">{large && <PanelCard panel={large} board={board} />}</div>
      </Modal>
    </BoardMarks>
  );
}

function Foldable({ row, board, children }: { row: Row; board: Board; children: ReactNode }) {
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
          <span className="cut">{expandText(row.title || "More", board.variables.bindings)}</span>
          {!isOpen && <span className="quiet small">{plural(row.panels.length, "panel")}</span>}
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
