import { useQuery } from "@tanstack/react-query";
import { type Schemas, send } from "../../../api/client";
import { useSettled } from "../../../components/hooks/useSettled";
import { Warnings } from "../../admin/Effects";
import type { TriggerFormState } from "./useTriggerForm";

/** Says how a script learns about its alert, and shows the peer's warnings about the trigger as it is typed. */
export function StepNotes({ form }: { form: TriggerFormState }) {
  const { value, parts, areStepsTestable } = form;
  // The name may not be typed yet, and makes no difference to the warnings.
  const typed = areStepsTestable
    ? JSON.stringify([{ ...value, kind: "trigger", name: form.edited.saved?.name ?? "preview" }])
    : "";
  const settled = useSettled(typed);
  const dryRun = useQuery({
    queryKey: ["trigger-warnings", settled],
    queryFn: () => send<Schemas["ApplyAnswer"]>("POST", "/api/v1/apply?dry_run=true", JSON.parse(settled)),
    enabled: settled !== "",
    gcTime: 0,
  });
  return (
    <>
      <Warnings changes={dryRun.data?.changes ?? []} notes={[]} />
      <p className="quiet small">
        {parts ? (
          <>
            A script gets each label of the alert in a variable, such as <code>$RSCALER_LABEL_mountpoint</code>
          </>
        ) : (
          <>
            A script gets the instance that fired, such as a disk, in <code>$RSCALER_INSTANCE</code>
          </>
        )}
        , the host in <code>$RSCALER_FIRING_NODE</code>, and the value in <code>$RSCALER_VALUE</code>.
      </p>
    </>
  );
}
