import { useMutation } from "@tanstack/react-query";
import { useRef } from "react";
import { useNavigate } from "react-router";
import { ApiError, send } from "../../../api/client";
import { type Document, KINDS, type Kind, writable } from "../../../api/kinds";
import { client } from "../../../api/queries";
import { say } from "../../../app/toast";
import { DONE } from "../../../components/editor/Unsaved";
import { MESSAGE_TYPES } from "../../../lib/triggers/messages";
import type { Edit, Edited } from "./useEdit";

type Value = Record<string, unknown>;

/** What a form that is made for one task does differently. */
export interface Task {
  /** The page to open after each save. */
  placeOf?: (name: string) => string;
}

/** After one of these is created, its own page shows what it does. Others stay in their form, with the next steps. */
const WITH_PAGE = new Set<Kind>(["trigger", "schedule", "action", "job"]);

/** Saves an object. A new one gets its own page; `onSaved` is called if it had one already. */
export function useSave({ kind, name, saved }: Edited, edit: Edit, onSaved: (stored: Value) => void, task: Task = {}) {
  const navigate = useNavigate();
  const path = `/api/v1/${KINDS[kind].path}`;
  const created = useRef<Promise<Document>>(undefined);
  // The second click of a double click gets the first answer, which may be the only one with the text of a token.
  const create = (body: Value) => {
    const answer = created.current ?? send<Document>("POST", path, body);
    created.current = kind === "token" ? answer : undefined;
    return answer;
  };
  return useMutation({
    mutationFn: (body: Value) =>
      saved
        ? send<Document>("PUT", `${path}/${encodeURIComponent(name)}`, body, { "if-match": `"${edit.version}"` })
        : create(body),
    onError: (error) => {
      created.current = undefined;
      // Somebody else has saved it: their version is read, to show what differs.
      if (error instanceof ApiError && error.status === 412) {
        void client.invalidateQueries({ queryKey: [kind, "one", name] });
      }
    },
    onSuccess: async (document, sent) => {
      await client.invalidateQueries({ queryKey: [kind] });
      // The page of a new token stays open: it shows the token, which cannot be read later.
      if (document["token"]) {
        return;
      }
      say(`${document.name} is saved.`);
      if (saved) {
        // The answer has no content of files.
        const stored = { ...writable(document), ...(kind === "file" ? { content: sent["content"] } : {}) };
        // Also before another page opens: until it has loaded, the form would take its own version for somebody else's.
        edit.goOn(stored, document.version, sent);
        onSaved(stored);
      }
      if (task.placeOf) {
        void navigate(task.placeOf(document.name), { ...DONE, replace: !saved });
      } else if (!saved) {
        // A receiver is tested in its form.
        const hasPage = WITH_PAGE.has(kind) && !MESSAGE_TYPES.includes(String(document["type"]));
        const place = `${hasPage ? "" : "/admin"}/${KINDS[kind].path}/${encodeURIComponent(document.name)}`;
        void navigate(place, { replace: true, state: { ...DONE.state, isNew: true } });
      }
    },
  });
}
