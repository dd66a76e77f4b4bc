import { ActionIcon, Button, SegmentedControl, TextInput } from "@mantine/core";
import { useState } from "react";
import { Icon } from "../../components/Icon";
import { Builder } from "../../components/promql/Builder";
import { PromqlInput } from "../../components/promql/PromqlInput";
import type { Range } from "../../lib/graphs/range";
import { builtFrom } from "../../lib/promql/builder";
import "./QueryRow.css";
import type { Draft } from "./useDrafts";

interface Props {
  letter: string;
  draft: Draft;
  range: Range;
  onType: (draft: Draft) => void;
  /** The draft is finished, and can be drawn. */
  onDone: (draft: Draft) => void;
  onRun: () => void;
  onCopy: (() => void) | undefined;
  onRemove: () => void;
}

/** One query, in the builder or as PromQL. */
export function QueryRow({ letter, draft, range, onType, onDone, onRun, onCopy, onRemove }: Props) {
  const { expr, legend } = draft;
  const [mode, setMode] = useState("Builder");
  const fits = builtFrom(expr) !== null;
  if (!fits && mode === "Builder") {
    setMode("PromQL");
  }
  return (
    <fieldset
      className="card query"
      aria-label={`Query ${letter}`}
      onBlur={(event) => event.currentTarget.contains(event.relatedTarget) || !document.hasFocus() || onDone(draft)}
    >
      <div className="row nowrap">
        <strong>{letter}</strong>
        <SegmentedControl
          size="xs"
          flex="none"
          aria-label="How to write it"
          title={fits ? undefined : "The builder can't show this expression."}
          data={[{ value: "Builder", label: "Builder", disabled: !fits }, "PromQL"]}
          value={mode}
          onChange={(next) => {
            setMode(next);
            onDone(draft);
          }}
        />
        <TextInput
          size="xs"
          className="push"
          w={220}
          aria-label="Legend"
          placeholder="Legend: {{label}}"
          value={legend ?? ""}
          onChange={(event) => onType({ ...draft, legend: event.currentTarget.value })}
          onKeyDown={(event) => event.key === "Enter" && onDone(draft)}
        />
        <ActionIcon aria-label={`Duplicate query ${letter}`} title="Duplicate" disabled={!onCopy} onClick={onCopy}>
          <Icon name="copy" size={14} />
        </ActionIcon>
        <ActionIcon aria-label={`Remove query ${letter}`} title="Remove" onClick={onRemove}>
          <Icon name="trash" size={14} />
        </ActionIcon>
      </div>
      {mode === "Builder" ? (
        <Builder expr={expr} range={range} onChange={(next) => onDone({ ...draft, expr: next })} />
      ) : (
        <div className="query-text">
          <PromqlInput
            label="Expression"
            value={expr}
            onChange={(next) => onType({ ...draft, expr: next })}
            onRun={onRun}
          />
          <Button variant="filled" h={36} title="Enter" onClick={onRun}>
            Run query
          </Button>
        </div>
      )}
    </fieldset>
  );
}
