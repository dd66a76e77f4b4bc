import { Button, SegmentedControl, Textarea, TextInput } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { useQuery } from "@tanstack/react-query";
import { useRef, useState } from "react";
import { objects } from "../../../api/queries";
import { Controls } from "../../../components/dashboard/Controls";
import { PanelCard } from "../../../components/dashboard/PanelCard";
import type { BoardWithChoice } from "../../../components/dashboard/useBoard";
import { NumberField } from "../../../components/form/NumberField";
import { patched } from "../../../lib/dashboards/edit";
import { withQueries } from "../../../lib/dashboards/queries";
import { isDrawable, PANEL_TYPES } from "../../../lib/dashboards/shape";
import type { Panel } from "../../../lib/dashboards/types";
import { unitsOf } from "../../../lib/fleet/fleet";
import { bind, ListOf, RepeatSelect } from "./inputs";
import { PanelOptions } from "./PanelOptions";
import { QueryInput } from "./QueryInput";

const TYPES = Object.entries(PANEL_TYPES).map(([value, label]) => ({ value, label }));

interface Props {
  panel: Panel;
  board: BoardWithChoice;
  onChange: (panel: Panel) => void;
  onClose: (outcome: "keep" | "discard") => void;
}

/** The queries and options of one panel, with a preview. */
export function PanelEditor({ panel, board, onChange, onClose }: Props) {
  const field = bind(panel, onChange);
  const units = unitsOf(useQuery(objects("counter")).data ?? []);
  const [settled] = useDebouncedValue(panel, 600);
  const [shown, setShown] = useState(panel);
  if (settled !== shown && isDrawable(settled)) {
    setShown(settled);
  }
  // A text has no queries, and the others have no text. Both come back if the type is changed back.
  const earlier = useRef<Partial<Panel>>({});
  const setType = (type: Panel["type"]) => {
    earlier.current =
      panel.type === "text" ? { ...earlier.current, text: panel.text } : { ...panel, text: earlier.current.text };
    const { text, queries = [{ expr: "" }], styles, columns } = earlier.current;
    const asText = { text, queries: [], styles: [], columns: [] };
    onChange(patched(panel, { type, ...(type === "text" ? asText : { text: "", queries, styles, columns }) }));
  };
  const variables = board.variables.states.map(({ variable }) => variable.name);
  const names = [...variables, "__rate_interval", "__interval", "__range"];
  return (
    <>
      <Controls board={board} />
      <div className="board-panel-editor">
        <div className="stack">
          <div className="board-preview">
            <PanelCard panel={shown} board={board} tools={false} />
          </div>
          <SegmentedControl
            size="xs"
            aria-label="Type"
            data={TYPES}
            value={panel.type}
            onChange={(type) => setType(type as Panel["type"])}
          />
          {panel.type === "text" ? (
            <Textarea label="Markdown" rows={10} {...field.text("text")} />
          ) : (
            <>
              <ListOf
                noun="query"
                className="card pad"
                blank={{ expr: "" }}
                value={panel.queries ?? []}
                onChange={(queries) => onChange(withQueries(panel, queries, units))}
              >
                {(query, change, index) => (
                  <>
                    <QueryInput
                      label={`Query ${index + 1}`}
                      expr={query.expr}
                      range={board.view.range}
                      onChange={(expr) => change({ ...query, expr })}
                    />
                    <TextInput
                      size="xs"
                      aria-label="Legend"
                      leftSection={<span className="small">Legend</span>}
                      leftSectionWidth={64}
                      leftSectionPointerEvents="none"
                      placeholder={panel.type === "table" ? "the title of its column" : "such as {{node}}"}
                      {...bind(query, change).text("legend")}
                    />
                  </>
                )}
              </ListOf>
              <p className="quiet small">
                Queries can use <code>{names.map((name) => `$${name}`).join(" ")}</code>
              </p>
            </>
          )}
        </div>
        <div className="card pad stack">
          <TextInput label="Title" autoFocus {...field.text("title")} />
          <TextInput label="Description" {...field.text("description")} />
          <RepeatSelect label="Repeat" names={variables} {...field.value("repeat", "")} />
          {panel.repeat && (
            <NumberField
              label="Copies side by side"
              placeholder="4"
              integer
              min={1}
              max={24}
              {...field.value("per_row", undefined)}
            />
          )}
          {panel.type !== "text" && <PanelOptions panel={panel} onChange={onChange} />}
          <div className="row board-done">
            <Button variant="filled" onClick={() => onClose("keep")}>
              Done
            </Button>
            <Button onClick={() => onClose("discard")}>Discard these changes</Button>
          </div>
        </div>
      </div>
    </>
  );
}
