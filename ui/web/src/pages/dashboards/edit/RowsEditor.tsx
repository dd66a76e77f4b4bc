import { ActionIcon, Button, Checkbox, Menu, TextInput } from "@mantine/core";
import { useState } from "react";
import { PanelCard } from "../../../components/dashboard/PanelCard";
import type { Board } from "../../../components/dashboard/useBoard";
import { Icon } from "../../../components/Icon";
import { Empty } from "../../../components/parts";
import { shifted, withBoxes, withNewPanel, withoutPanel } from "../../../lib/dashboards/edit";
import { PANEL_TYPES } from "../../../lib/dashboards/shape";
import type { Panel, Row, Spot } from "../../../lib/dashboards/types";
import { plural } from "../../../lib/graphs/value";
import { Arranged } from "./Arranged";
import { bind, RepeatSelect, Tool } from "./inputs";
import type { Draft } from "./useDraft";

interface Props {
  draft: Draft;
  board: Board;
  /** The panel that was open before. It gets the focus back. */
  last: Spot | null;
  onOpen: (spot: Spot) => void;
}

export function RowsEditor(props: Props) {
  const { draft } = props;
  const rows = draft.value.rows ?? [];
  if (rows.length === 0) {
    return (
      <Empty title="A panel shows queries as a graph, numbers, gauges, bars or a table.">
        <AddPanel {...props} index={0} />
      </Empty>
    );
  }
  return (
    <>
      {[...rows.entries()].map(([index, row]) => (
        <RowEditor key={index} {...props} row={row} index={index} />
      ))}
      <p className="row wide">
        <Button
          leftSection={<Icon name="plus" size={14} />}
          onClick={() => draft.set({ ...draft.value, rows: [...rows, { panels: [] }] })}
        >
          Add a row
        </Button>
      </p>
    </>
  );
}

function AddPanel({ draft, onOpen, index }: Props & { index: number }) {
  const add = () => {
    draft.set(withNewPanel(draft.value, { type: "graph", queries: [{ expr: "" }] }, index), "panel");
    onOpen({ row: index, panel: draft.value.rows?.[index]?.panels.length ?? 0 });
  };
  return (
    <Button leftSection={<Icon name="plus" size={14} />} onClick={add}>
      Add a panel
    </Button>
  );
}

function RowEditor(props: Props & { row: Row; index: number }) {
  const { draft, board, row, index, last } = props;
  const rows = draft.value.rows ?? [];
  const setRows = (next: Row[], topic?: string) => draft.set({ ...draft.value, rows: next }, topic);
  const field = bind(row, (next) => setRows(rows.with(index, next), `row ${index}`));
  const [chosen, setOpen] = useState<boolean | undefined>(last?.row === index || undefined);
  const isOpen = chosen ?? !row.collapsed;
  return (
    <div className="board" role="group" aria-label={`Row ${index + 1}`}>
      <div className="row board-row-tools">
        <Tool
          icon={isOpen ? "down" : "right"}
          label={isOpen ? "Hide its panels" : "Show its panels"}
          onClick={() => setOpen(!isOpen)}
        />
        <TextInput
          size="xs"
          w={240}
          aria-label="Title of the row"
          placeholder="Row without a title"
          {...field.text("title")}
        />
        <Checkbox size="xs" label="Folded at first" {...field.flag("collapsed")} />
        <RepeatSelect
          size="xs"
          w={170}
          aria-label="Repeat the row"
          names={(draft.value.variables ?? []).map(({ name }) => name)}
          {...field.value("repeat", "")}
        />
        <span className="quiet small push">{plural(row.panels.length, "panel")}</span>
        <AddPanel {...props} />
        <Menu position="bottom-end">
          <Menu.Target>
            <ActionIcon aria-label="Menu of the row">
              <Icon name="more" />
            </ActionIcon>
          </Menu.Target>
          <Menu.Dropdown>
            <Menu.Item disabled={index === 0} onClick={() => setRows(shifted(rows, index, -1))}>
              Move up
            </Menu.Item>
            <Menu.Item disabled={index === rows.length - 1} onClick={() => setRows(shifted(rows, index, 1))}>
              Move down
            </Menu.Item>
            <Menu.Item onClick={() => setRows(rows.toSpliced(index, 1))}>Remove with its panels</Menu.Item>
          </Menu.Dropdown>
        </Menu>
      </div>
      {isOpen && row.panels.length > 0 && (
        <Arranged panels={row.panels} onChange={(boxes) => draft.set(withBoxes(draft.value, index, boxes))}>
          {(panel, at, grip) => (
            <PanelCard
              panel={panel}
              board={board}
              tools={
                <>
                  {grip}
                  <PanelTools {...props} panel={panel} spot={{ row: index, panel: at }} />
                </>
              }
            />
          )}
        </Arranged>
      )}
    </div>
  );
}

function PanelTools({ draft: { value, set }, onOpen, last, panel, spot }: Props & { panel: Panel; spot: Spot }) {
  const title = panel.title || PANEL_TYPES[panel.type];
  const others = [...(value.rows ?? []).entries()].filter(([index]) => index !== spot.row);
  return (
    <>
      <ActionIcon
        size={26}
        aria-label={`Edit ${title}`}
        title="Edit"
        autoFocus={last?.row === spot.row && last.panel === spot.panel}
        onClick={() => onOpen(spot)}
      >
        <Icon name="edit" />
      </ActionIcon>
      <Menu position="bottom-end">
        <Menu.Target>
          <ActionIcon size={26} aria-label={`Menu of ${title}`}>
            <Icon name="more" />
          </ActionIcon>
        </Menu.Target>
        <Menu.Dropdown mah="60vh" style={{ overflowY: "auto" }}>
          <Menu.Item onClick={() => set(withNewPanel(value, panel, spot.row))}>Duplicate</Menu.Item>
          <Menu.Item onClick={() => set(withoutPanel(value, spot))}>Remove</Menu.Item>
          {others.length > 0 && <Menu.Label>Move to</Menu.Label>}
          {others.map(([index, row]) => (
            <Menu.Item key={index} onClick={() => set(withNewPanel(withoutPanel(value, spot), panel, index))}>
              {row.title || `Row ${index + 1}`}
            </Menu.Item>
          ))}
        </Menu.Dropdown>
      </Menu>
    </>
  );
}
