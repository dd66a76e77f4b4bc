import { ActionIcon, Tooltip } from "@mantine/core";
import { useMediaQuery } from "@mantine/hooks";
import { type KeyboardEvent, type ReactNode, useState } from "react";
import GridLayout, { type Layout, useContainerWidth } from "react-grid-layout";
import "react-grid-layout/css/styles.css";
import { Grid } from "../../../components/dashboard/Rows";
import { Icon } from "../../../components/Icon";
import {
  boxesOf,
  CELL_PX,
  COLUMNS,
  GAP_PX,
  HEIGHT_MAX,
  moved,
  resized,
  SIZE_MIN,
} from "../../../lib/dashboards/layout";
import { PANEL_TYPES } from "../../../lib/dashboards/shape";
import type { Box, Panel } from "../../../lib/dashboards/types";

const GRID = { cols: COLUMNS, rowHeight: CELL_PX, margin: [GAP_PX, GAP_PX], containerPadding: [0, 0] } as const;
const DRAG = { handle: ".board-panel > header", cancel: "button:not(.board-grip)" };
const ARROWS: Record<string, [number, number]> = {
  ArrowLeft: [-1, 0],
  ArrowRight: [1, 0],
  ArrowUp: [0, -1],
  ArrowDown: [0, 1],
};

interface Props {
  panels: Panel[];
  onChange: (boxes: Box[]) => void;
  /** `grip` is the button with which keys move the panel. */
  children: (panel: Panel, index: number, grip: ReactNode) => ReactNode;
}

/** The panels of a row, which can be moved and resized unless the screen has room for only one column. */
export function Arranged(props: Props) {
  const isNarrow = useMediaQuery("(max-width: 860px)", false, { getInitialValueInEffect: false });
  return isNarrow ? (
    <Grid panels={props.panels}>{(panel, index) => props.children(panel, index, null)}</Grid>
  ) : (
    <Movable {...props} />
  );
}

function Movable({ panels, onChange, children }: Props) {
  const { width, containerRef, mounted } = useContainerWidth({ measureBeforeMount: true });
  const [lastMoved, setLastMoved] = useState(-1);
  const boxes = boxesOf(panels);
  const place = boxes[lastMoved];
  const dropped = (layout: Layout) =>
    onChange(
      layout.toSorted((one, other) => Number(one.i) - Number(other.i)).map(({ x, y, w, h }) => ({ x, y, w, h })),
    );
  const pressed = (event: KeyboardEvent, index: number) => {
    const by = ARROWS[event.key];
    if (by && !event.altKey && !event.metaKey) {
      event.preventDefault();
      onChange((event.shiftKey ? resized : moved)(boxes, index, ...by));
      setLastMoved(index);
    }
  };
  const grip = (panel: Panel, index: number) => (
    <Tooltip
      label="Drag, or use the arrow keys. With Shift they resize."
      events={{ hover: true, focus: true, touch: false }}
    >
      <ActionIcon
        size={26}
        className="board-grip"
        aria-label={`Move ${panel.title || PANEL_TYPES[panel.type]}`}
        onKeyDown={(event) => pressed(event, index)}
      >
        <Icon name="grip" />
      </ActionIcon>
    </Tooltip>
  );
  return (
    <div ref={containerRef}>
      {mounted && (
        <GridLayout
          width={width}
          gridConfig={GRID}
          dragConfig={DRAG}
          onDragStop={dropped}
          onResizeStop={dropped}
          layout={boxes.map((box, index) => ({
            ...box,
            i: String(index),
            minW: Math.min(SIZE_MIN, box.w),
            minH: Math.min(SIZE_MIN, box.h),
            maxH: HEIGHT_MAX,
          }))}
        >
          {[...panels.entries()].map(([index, panel]) => (
            <div key={index}>{children(panel, index, grip(panel, index))}</div>
          ))}
        </GridLayout>
      )}
      <p className="sr" aria-live="polite">
        {place && `Column ${place.x + 1}, line ${place.y + 1}, ${place.w} wide, ${place.h} high`}
      </p>
    </div>
  );
}
