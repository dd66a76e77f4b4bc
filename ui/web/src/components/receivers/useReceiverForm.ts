import { useMutation, useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { ApiError, fieldErrors, send } from "../../api/client";
import type { Document } from "../../api/kinds";
import { client, object, objects } from "../../api/queries";
import { type Draft, documentsOf, errorsOf } from "../../lib/receivers/draft";
import { SERVICES, type Service, serviceOf } from "../../lib/receivers/services";
import { freeName, nameError } from "../../lib/triggers/names";
import { useOffers } from "./useOffers";
import { useTestMessage } from "./useTestMessage";

async function store(draft: Draft): Promise<Document> {
  const [secrets, actions] = await Promise.all([
    client.fetchQuery({ ...objects("secret"), staleTime: 0 }),
    client.fetchQuery({ ...objects("action"), staleTime: 0 }),
  ]);
  await send("POST", "/api/v1/apply", documentsOf(draft, secrets, actions));
  await client.invalidateQueries({ queryKey: ["action"] });
  return client.fetchQuery(object("action", draft.name));
}

/** Edits, saves and tests a receiver. After a new one is saved the form goes on with it, so that a wrong address can be corrected. */
export function useReceiverForm(given: Document | undefined) {
  const [saved, setSaved] = useState(given);
  const [service, setService] = useState<Service>(given ? serviceOf(given) : "slack");
  // Each service has its own inputs: a key for one must never be sent to another.
  const [texts, setTexts] = useState<Partial<Record<Service, Draft["typed"]>>>({});
  const [typedName, setName] = useState<string | null>(null);
  const [isChecked, setChecked] = useState(false);
  const taken = useQuery(objects("action")).data?.map((one) => one.name) ?? [];
  const test = useTestMessage();
  const offers = useOffers();
  const save = useMutation({
    mutationFn: async (draft: Draft) => {
      const stored = await store(draft);
      if (!draft.saved) {
        await offers.accept(stored.name);
      }
      return stored;
    },
    gcTime: 0,
    onSuccess: (stored) => {
      setSaved(stored);
      setTexts({});
    },
  });
  const fixedName = saved?.name ?? (save.isPending ? save.variables.name : null);
  const name = fixedName ?? typedName ?? freeName(service, taken);
  const draft: Draft = { name, service, saved, typed: texts[service] ?? {} };
  const wrong = errorsOf(draft);
  const badName = fixedName ? undefined : nameError(name, taken);
  if (badName) {
    wrong.set("name", badName);
  }
  const isConflict = save.error instanceof ApiError && save.error.status === 409;
  const byApi = fieldErrors(isConflict ? null : save.error);
  const refused = SERVICES[service].inputs.flatMap(({ field }) => {
    const text = byApi.get(`/0/${field}`);
    return text ? [[field, text] as const] : [];
  });
  const isDirty = !saved || Object.keys(draft.typed).length > 0;
  return {
    draft,
    offers,
    test,
    isDirty,
    isSaving: save.isPending,
    errors: new Map([...refused, ...(isChecked ? wrong : [])]),
    /** A refusal that belongs to no input. */
    problem: refused.length > 0 && refused.length === byApi.size ? null : save.error,
    setName,
    choose: (next: Service) => {
      setService(next);
      setChecked(false);
      save.reset();
    },
    type: (field: string, text: string) => {
      setTexts({ ...texts, [service]: { ...draft.typed, [field]: text } });
      save.reset();
      test.reset();
    },
    /** Saves the changes, if there are any, and goes on with `next`. */
    submit: (next: (name: string) => void) => {
      setChecked(true);
      if (!isDirty) {
        next(name);
      } else if (wrong.size === 0) {
        save.mutate(draft, { onSuccess: (stored) => next(stored.name) });
      }
    },
  };
}
