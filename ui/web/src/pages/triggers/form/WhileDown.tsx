import { Checkbox } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { objects } from "../../../api/queries";
import type { TriggerFormState } from "./useTriggerForm";

/** Offers `depends_on` for its usual purpose: one message for a host that is down. */
export function WhileDown({ form: { value, parts, edited, set } }: { form: TriggerFormState }) {
  const hostDown = useQuery(objects("trigger")).data?.find(
    ({ labels }) => labels?.["suggestion"] === "host-down",
  )?.name;
  const causes = [value["depends_on"] ?? []].flat();
  const isAboutSilence = /\b(up|absent|absent_over_time)\b/.test(parts?.measured ?? "");
  if (!parts?.measured.trim() || isAboutSilence || causes.some((name) => name !== hostDown)) {
    return null;
  }
  if (!hostDown || hostDown === edited.name) {
    return null;
  }
  return (
    <Checkbox
      label={`Send no notification about a host while ${hostDown} fires for it`}
      description="Either way, an alert keeps firing until a reading resolves it."
      checked={causes.length > 0}
      onChange={(event) => set(["depends_on"], event.currentTarget.checked ? [hostDown] : undefined)}
    />
  );
}
