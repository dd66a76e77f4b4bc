import { beginsAnew } from "../../lib/anew";
import { clashesOf } from "../../lib/conflict";
import { Conflict } from "./Conflict";
import { FiresAgain } from "./FiresAgain";
import { ProviderNotice } from "./ProviderNotice";
import type { Edited } from "./useEdit";
import type { ObjectFormState } from "./useObjectForm";

/** What to know before the object is saved. */
export function Notices({
  edited: { kind, name, fields, start, saved },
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
      {kind === "trigger" && saved && beginsAnew(base, value) && <FiresAgain trigger={name} />}
      {kind === "identity-provider" && <ProviderNotice isNew={!saved} />}
    </>
  );
}
