import { useMutation } from "@tanstack/react-query";
import { ApiError } from "../../../api/client";
import { sizeQuestion } from "../../../components/scaling/sizeQuestion";
import { draftOf } from "../../../lib/scaling/preview";
import type { Edited } from "./useEdit";

type Value = Record<string, unknown>;

async function questionAbout(value: Value) {
  try {
    return await sizeQuestion(value);
  } catch (error) {
    // A policy that is not valid launches nothing, and the answer to saving says what is wrong.
    if (error instanceof ApiError && [400, 404, 422].includes(error.status)) {
      return null;
    }
    const text = ["It is not known whether this launches or removes machines.", (error as Error).message];
    return { title: "Save without a preview?", text, verb: "Save" };
  }
}

/** Holds back the saving of a scaling policy that would launch or delete machines, until the person agrees. */
export function useSizeCheck({ kind, saved, start }: Edited, save: (value: Value) => void) {
  const check = useMutation({ mutationFn: questionAbout, onSuccess: (question, value) => question ?? save(value) });
  const mayAct = (value: Value) =>
    !value["dry_run"] && (!saved || JSON.stringify(draftOf(start)) !== JSON.stringify(draftOf(value)));
  return {
    save: (value: Value) => (kind === "scaling-policy" && mayAct(value) ? check.mutate(value) : save(value)),
    isPending: check.isPending,
    question: check.data,
    agree: async () => check.variables && save(check.variables),
    close: check.reset,
  };
}
