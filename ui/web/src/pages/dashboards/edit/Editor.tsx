import { Button, TextInput } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { useQuery } from "@tanstack/react-query";
import { useMemo, useRef, useState } from "react";
import { flushSync } from "react-dom";
import { Link, useLocation } from "react-router";
import { fieldErrors } from "../../../api/client";
import type { Stored } from "../../../api/dashboards";
import { description } from "../../../api/queries";
import { Controls } from "../../../components/dashboard/Controls";
import { useBoard } from "../../../components/dashboard/useBoard";
import { Unsaved } from "../../../components/editor/Unsaved";
import { Head, Trouble } from "../../../components/parts";
import { Tabs } from "../../../components/Tabs";
import { panelAt, patched, spotIn, titleOf, withPanel } from "../../../lib/dashboards/edit";
import { dashboardPath } from "../../../lib/dashboards/paths";
import type { Dashboard, Spot } from "../../../lib/dashboards/types";
import { type Field, fieldsOf } from "../../../lib/forms/schema";
import { withHints } from "../../../lib/hints";
import { NotSaved } from "../../admin/edit/NotSaved";
import { CRUMBS } from "../frame";
import { Conflict } from "./Conflict";
import "./editor.css";
import { PanelEditor } from "./PanelEditor";
import { RowsEditor } from "./RowsEditor";
import { Settings } from "./Settings";
import { useDraft } from "./useDraft";
import { useSave, type Wish } from "./useSave";
import { VariablesEditor } from "./VariablesEditor";
import { Yaml } from "./Yaml";

const TABS = ["Panels", "Variables", "Settings", "YAML"];

interface Props {
  start: Dashboard;
  /** `undefined` for a new one. */
  stored?: Stored;
  isDeleted?: boolean;
  /** The panel that is open at first. */
  spot?: Spot | undefined;
}

/** Edits a dashboard. All tabs change the same draft, and nothing is stored before Save. */
export function Editor({ start, stored, isDeleted = false, spot }: Props) {
  const draft = useDraft(start, stored?.version);
  const { value } = draft;
  const [tab, setTab] = useState("Panels");
  const [open, setOpen] = useState(spot && panelAt(start, spot) ? spot : null);
  const [last, setLast] = useState<Spot | null>(null);
  const panel = open && panelAt(value, open);
  const board = useBoard(useDebouncedValue(value, 500)[0]);
  const save = useSave(start.name);
  const fields = useFields();
  const refused = useMemo(() => fieldErrors(save.error), [save.error]);
  const form = useRef<HTMLFormElement>(null);
  const { search } = useLocation();
  const isSaving = save.isPending || save.isSuccess;
  const isConflict = stored !== undefined && !isSaving && (isDeleted || stored.version !== draft.version);
  const close = (outcome: "keep" | "discard") => {
    if (outcome === "discard" || form.current?.reportValidity()) {
      // At once, so that `send` can check the inputs that were hidden behind the panel.
      flushSync(() => {
        draft.end("panel", outcome);
        setLast(open);
        setOpen(null);
      });
    }
  };
  const send = (wish: Wish) => {
    close("keep");
    if (form.current?.reportValidity()) {
      // "Panel 7" is hard to find on the grid, so the first one that is refused opens.
      save.mutate(wish, { onError: (error) => tab !== "YAML" && setOpen(spotIn([...fieldErrors(error).keys()])) });
    }
  };
  const title = value.name || value.title ? undefined : value.rows?.[0]?.panels[0]?.title;
  const actions = (
    <>
      <Button disabled={!draft.canUndo || Boolean(panel)} onClick={draft.undo}>
        Undo
      </Button>
      <Button component={Link} to={stored ? dashboardPath(stored.name) + search : "/dashboards"}>
        Cancel
      </Button>
      <Button
        variant="filled"
        loading={isSaving}
        disabled={draft.isBroken || isConflict}
        onClick={() => send({ value: title ? { ...value, title } : value, over: draft.version })}
      >
        Save
      </Button>
    </>
  );
  return (
    <form ref={form} className="stack board-editor" inert={isSaving} onSubmit={(event) => event.preventDefault()}>
      <div className="stack board-editor-head">
        <Head title={stored ? `Edit ${titleOf(stored)}` : "New dashboard"} crumbs={CRUMBS} actions={actions} />
        {isConflict && (
          <Conflict
            stored={stored}
            isDeleted={isDeleted}
            draft={draft}
            onSave={send}
            onDiscard={() => {
              draft.reset();
              save.reset();
              setOpen(null);
            }}
          />
        )}
        {refused.size === 0 && <Trouble error={save.error} />}
        <NotSaved errors={[...refused]} fields={fields} />
      </div>
      {panel ? (
        <PanelEditor
          panel={panel}
          board={board}
          onChange={(next) => draft.set(withPanel(value, open, next), "panel")}
          onClose={close}
        />
      ) : (
        <>
          <TextInput
            maw={420}
            aria-label="Title of the dashboard"
            placeholder={title || "Title of the dashboard"}
            autoFocus={!stored}
            required={!value.name && !title}
            disabled={draft.isBroken}
            value={value.title ?? ""}
            onChange={(event) => draft.set(patched(value, { title: event.target.value }), "title")}
          />
          <Tabs
            label="What is edited"
            shown={tab}
            onShow={(next) => {
              setTab(next);
              setLast(null);
            }}
            tabs={TABS.map((key) => ({
              key,
              text: key,
              ...(draft.isBroken &&
                key !== "YAML" && { disabled: true, title: "Correct the YAML first, or undo your changes" }),
            }))}
          />
          {tab === "Panels" && (
            <>
              <Controls board={board} />
              <RowsEditor draft={draft} board={board} last={last} onOpen={setOpen} />
            </>
          )}
          {tab === "Variables" && <VariablesEditor draft={draft} states={board.variables.states} />}
          {tab === "Settings" && <Settings draft={draft} isNew={!stored} />}
          {tab === "YAML" && <Yaml draft={draft} fields={fields} refused={refused} />}
        </>
      )}
      <Unsaved dirty={draft.isDirty} />
    </form>
  );
}

function useFields(): Field[] {
  const all = useQuery(description).data?.components.schemas;
  return useMemo(() => (all ? withHints("dashboard", fieldsOf(all["Dashboard"] ?? {}, all)) : []), [all]);
}
