import { useEffect, useMemo, useState } from "react";
import { useLocation } from "react-router";
import { fieldErrors } from "../../../api/client";
import { useMay } from "../../../api/rights";
import type { FormState } from "../../../components/form/field";
import { fateOf } from "../../../lib/forms/conflict";
import { missingIn } from "../../../lib/forms/missing";
import { isSameAt } from "../../../lib/forms/pointer";
import { haveInputs } from "../../../lib/forms/schema";
import { useConnectionTest } from "../kinds/TestConnection";
import { type Edited, useEdit } from "./useEdit";
import { type Task, useSave } from "./useSave";
import { useSizeCheck } from "./useSizeCheck";

/** All that the editor of an object does: edit, save, test, and say what is wrong. */
export function useObjectForm(edited: Edited, task: Task = {}) {
  const { kind, fields, start, saved } = edited;
  const edit = useEdit(edited);
  const { value, version, isDirty } = edit;
  // The test could lead to any host, so a role for some clusters is not enough.
  const mayTest = useMay("admin");
  const test = useConnectionTest();
  const canTest =
    kind === "node" && mayTest && Boolean(value["ssh_profile"] || (value["jvms"] as unknown[] | undefined)?.length);
  const save = useSave(edited, edit, (stored) => canTest && test.mutate(stored), task);
  const sizeCheck = useSizeCheck(edited, save.mutate);
  const [missing, setMissing] = useState({ value: start, errors: new Map<string, string>() });
  const restart = (begin: () => void) => () => {
    begin();
    save.reset();
  };
  const undo = restart(edit.undo);

  useOnceIfNew(() => saved && canTest && test.mutate(value));

  const fate = fateOf({ isThere: edit.isOutdated, isDirty, isSaving: save.isPending });
  const isConflict = fate === "conflict";
  // biome-ignore lint/correctness/useExhaustiveDependencies: once for each newer version
  useEffect(() => {
    if (fate === "taken") {
      undo();
    }
  }, [fate, saved?.version]);

  const problem = (isConflict ? null : save.error) ?? test.error;
  const refused = useMemo(() => fieldErrors(problem), [problem]);
  const sent = save.error ? save.variables : test.variables;
  // What is wrong with a field is shown until the field is changed.
  const lacking = [...missing.errors].filter(([pointer]) => isSameAt(missing.value, value, pointer));
  const wrong = [...refused].filter(([pointer]) => isSameAt(sent, value, pointer));
  const errors = new Map([...wrong, ...lacking]);
  // biome-ignore lint/correctness/useExhaustiveDependencies: it may hold passwords, so it is dropped when the form is saved
  const aside = useMemo(() => new Map<string, unknown>(), [version]);
  const state: FormState = {
    aside,
    value,
    onChange: edit.setValue,
    errors,
    version,
    ...(saved ? { fixed: new Set(["name"]) } : {}),
  };
  const inputs = saved ? fields.filter((field) => field.name !== "name") : fields;
  return {
    edit,
    save,
    sizeCheck,
    test,
    /** What the inputs of the form need. */
    state,
    canTest,
    canSave: (isDirty || !saved) && !isConflict,
    isConflict,
    merge: restart(edit.merge),
    undo,
    canUndo: isDirty && saved !== undefined,
    /** What the API refuses, by field. */
    refused,
    /** What kept the object from being saved and has not been changed since, by field. */
    unsaved: save.error ? wrong : [],
    /** What is shown neither at a field nor in `unsaved`. */
    problem: refused.size > 0 && (save.error || haveInputs(refused.keys(), inputs, value)) ? null : problem,
    /** The fields that were empty at the last attempt to save. */
    missing: missing.errors,
    /** How many fields must still be filled in. */
    lacking: lacking.length,
    /** Saves, unless a field is missing or the form knows of `more` errors. */
    submit: (more?: ReadonlyMap<string, string>) => {
      test.reset();
      const found = new Map([...missingIn(fields, value), ...(more ?? [])]);
      setMissing({ value, errors: found });
      if (found.size === 0) {
        sizeCheck.save(value);
      } else {
        save.reset();
      }
    },
  };
}

/** Calls `act` if the page opens because its object was just created. A new node is tested then, as after each later change. */
function useOnceIfNew(act: () => unknown): void {
  const isNew = Boolean(useLocation().state?.isNew);
  // biome-ignore lint/correctness/useExhaustiveDependencies: once, when the page opens
  useEffect(() => {
    if (isNew) {
      act();
    }
  }, []);
}

export type ObjectFormState = ReturnType<typeof useObjectForm>;
