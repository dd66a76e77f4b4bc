import { useState } from "react";
import { hasUnsaved } from "../api/live";
import { client } from "../api/queries";
import { useSession } from "../api/session";

/**
 * Whose page is mounted, or `null`. If a session ends by itself while there is unsaved input, its page is held: it stays mounted
 * until that person logs in again or discards it.
 */
export function useOwner() {
  const session = useSession();
  const [owner, setOwner] = useState<{ actor: string; isHeld: boolean } | null>(null);
  if (session.phase === "in") {
    const { actor } = session.session;
    if (owner && owner.actor !== actor) {
      // Nothing that another user has read must be shown.
      client.clear();
    }
    if (owner?.actor !== actor || owner.isHeld) {
      setOwner({ actor, isHeld: false });
    }
  } else if (session.phase === "out" && owner && !owner.isHeld) {
    setOwner(session.why && hasInput() ? { ...owner, isHeld: true } : null);
  }
  return { owner, discard: () => setOwner(null) };
}

/** A command that is not started yet counts too, though its page does not ask before it is left. */
function hasInput(): boolean {
  return hasUnsaved() || Boolean(document.querySelector<HTMLTextAreaElement>("#command")?.value);
}
