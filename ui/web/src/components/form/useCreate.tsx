import { lazy, Suspense, useState } from "react";
import { KINDS, type Kind } from "../../api/kinds";
import { useRights } from "../../api/rights";
import { needToChange } from "../../lib/plane/rights";
import "./form.css";

const NewObject = lazy(async () => ({ default: (await import("./NewObject")).NewObject }));
const NewReceiver = lazy(async () => ({ default: (await import("../receivers/NewReceiver")).NewReceiver }));

/** Lets an input create the object that it names. `button` holds properties for the input; `dialog` goes beside it. */
export function useCreate(
  what: Kind | "receiver" | null,
  start: Record<string, unknown>,
  onCreated: (name: string) => void,
) {
  const may = useRights();
  // A closed dialog stays mounted, so that it keeps what was typed.
  const [phase, setPhase] = useState<"unused" | "open" | "closed">("unused");
  if (what === null || !may(...needToChange(what === "receiver" ? "action" : what))) {
    return { button: {}, dialog: null, open: undefined };
  }
  const shared = {
    opened: phase === "open",
    onClose: () => setPhase((now) => (now === "open" ? "closed" : now)),
    onCreated: (name: string) => {
      setPhase("unused");
      onCreated(name);
    },
  };
  const open = () => setPhase("open");
  return {
    open,
    button: {
      rightSectionWidth: 48,
      rightSectionPointerEvents: "all" as const,
      rightSection: (
        <button type="button" className="create" onClick={open}>
          New <span className="sr">{what === "receiver" ? what : KINDS[what].one}</span>
        </button>
      ),
    },
    dialog: phase !== "unused" && (
      // React passes events of a dialog on to the form that opened it, which would be saved as well.
      <div hidden onSubmit={(event) => event.stopPropagation()}>
        <Suspense>
          {what === "receiver" ? <NewReceiver {...shared} /> : <NewObject {...shared} kind={what} start={start} />}
        </Suspense>
      </div>
    ),
  };
}
