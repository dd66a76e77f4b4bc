import { Button } from "@mantine/core";
import { type ReactNode, useEffect, useRef } from "react";
import { KINDS } from "../../../api/kinds";
import { KindFields } from "../../../components/form/KindFields";
import { Trouble, When } from "../../../components/parts";
import { plural } from "../../../lib/graphs/value";
import { TestResult } from "../kinds/TestConnection";
import { Notices } from "../Notices";
import { NotSaved } from "./NotSaved";
import type { Edited } from "./useEdit";
import type { ObjectFormState } from "./useObjectForm";

export interface FormProps {
  edited: Edited;
  form: ObjectFormState;
}

/** An object as a form. `children` take the place of the usual inputs. */
export function ObjectForm({ edited, form, children }: FormProps & { children?: ReactNode }) {
  const { kind, fields, saved } = edited;
  const { state, test, problem, refused, missing } = form;
  const element = useRef<HTMLFormElement>(null);
  useEffect(() => {
    if (refused.size > 0 || missing.size > 0) {
      element.current?.querySelector('[aria-invalid="true"], .field-error')?.scrollIntoView({ block: "center" });
    }
  }, [refused, missing]);
  return (
    <form
      ref={element}
      className="form"
      onSubmit={(event) => {
        event.preventDefault();
        // An open list would cover the message below its field.
        (document.activeElement as HTMLElement | null)?.blur();
        form.submit();
      }}
      noValidate
    >
      {children ?? <KindFields kind={kind} fields={fields} state={state} isNew={!saved} />}
      {form.lacking > 0 && (
        <p role="alert">Not saved. {plural(form.lacking, "field")} above must be filled in or corrected.</p>
      )}
      <NotSaved errors={form.unsaved} fields={fields} />
      <Trouble error={problem} />
      {test.data && test.variables === state.value && (
        <TestResult
          result={test.data}
          node={form.edit.isDirty ? undefined : saved?.name}
          onTrusted={() => test.mutate(state.value)}
        />
      )}
      <Notices edited={edited} form={form} />
      <Buttons edited={edited} form={form} />
    </form>
  );
}

function Buttons({ edited: { kind, saved }, form }: FormProps) {
  const { save, test, edit } = form;
  return (
    <div className="row">
      <Button
        type="submit"
        size="sm"
        variant="filled"
        loading={save.isPending || form.sizeCheck.isPending}
        disabled={!form.canSave}
      >
        {saved ? "Save" : `Create ${KINDS[kind].one}`}
      </Button>
      {form.canTest && (
        <Button
          size="sm"
          loading={test.isPending}
          onClick={() => {
            save.reset();
            test.mutate(edit.value);
          }}
        >
          Test connection
        </Button>
      )}
      {form.canUndo && (
        <Button size="sm" onClick={form.undo}>
          Undo all
        </Button>
      )}
      {saved && (
        <span className="quiet small">
          {form.isConflict && `you opened version ${edit.version}; `}version {saved.version}, changed{" "}
          <When at={saved.updated} />
        </span>
      )}
    </div>
  );
}
