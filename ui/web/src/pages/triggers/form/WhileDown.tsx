import { Checkbox } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { objects } from "../../../api/queries";
import type { TriggerFormState } from "./useTriggerForm";

/**
 * What happens to an alert whose host or exporter stops answering. It ends, as in Prometheus, unless the trigger has any
 * `depends_on`.
 */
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
    return (
      <p className="hint">
        If a host or an exporter stops answering, its alerts end as if they had recovered. So also create a trigger for{" "}
        <code>up == 0</code>.
      </p>
    );
  }
  return (
    <Checkbox
      label="Keep an alert while its host or exporter does not answer"
      description={
        causes.length > 0
          ? `While ${hostDown} fires for a host, this trigger sends no message about that host.`
          : "Otherwise the alert ends as if it had recovered."
      }
      checked={causes.length > 0}
      onChange={(event) => set(["depends_on"], event.currentTarget.checked ? [hostDown] : undefined)}
    />
  );
}
