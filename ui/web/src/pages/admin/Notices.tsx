import { clashesOf } from "../../lib/forms/conflict";
import { Conflict } from "./edit/Conflict";
import type { Edited } from "./edit/useEdit";
import type { ObjectFormState } from "./edit/useObjectForm";
import { ProviderNotice } from "./kinds/ProviderNotice";
import { ScalingNotice } from "./kinds/ScalingNotice";

/** What to know before the object is saved. */
export function Notices({
  edited: { kind, fields, start, saved },
  form: { edit, isConflict, merge, undo },
}: {
  edited: Edited;
  form: ObjectFormState;
}) {
  const { base, value, isBroken } = edit;
  return (
    <>
      {isConflict && (
        <Conflict clashes={clashesOf(base, start, value, fields)} isBroken={isBroken} onKeep={merge} onDiscard={undo} />
      )}
      {kind === "identity-provider" && <ProviderNotice isNew={!saved} />}
      {kind === "scaling-policy" && edit.isDirty && !isBroken && <ScalingNotice fields={fields} value={value} />}
    </>
  );
}
