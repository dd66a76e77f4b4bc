import { TagsInput, TextInput } from "@mantine/core";
import type { Schemas } from "../../api/client";
import { SpanField } from "../../components/form/SpanField";
import { useReceivers } from "../../components/hooks/useNames";

type Escalation = Schemas["Escalation"];

interface Props {
  value: { notify: string[]; repeat: string | null | undefined; escalate: Escalation | null | undefined };
  /** By the pointers of the fields. */
  errors: ReadonlyMap<string, string>;
  disabled: boolean;
  onChange: (key: string, value: string | string[] | Escalation) => void;
}

const NO_ESCALATION: Escalation = { after: "30m", to: [] };

/** Who is told, how often, and who is told next, if a trigger does not say so itself. */
export function NotifyFields({ value, errors, disabled, onChange }: Props) {
  const receivers = useReceivers();
  const escalate = value.escalate ?? NO_ESCALATION;
  const errorAt = (pattern: RegExp) => [...errors].find(([pointer]) => pattern.test(pointer))?.[1];
  return (
    <>
      <TagsInput
        label="Default receivers"
        description="For triggers, schedules and jobs that name no receiver, for failed scaling, and for problems of rscaler itself."
        disabled={disabled}
        data={receivers}
        value={value.notify}
        error={errorAt(/^\/notify/)}
        onChange={(names) => onChange("notify", names)}
      />
      <TextInput
        label="Remind every"
        description="Such as 4h. Until somebody acknowledges an incident, its notification is repeated. For triggers that set no time of their own."
        disabled={disabled}
        value={value.repeat ?? ""}
        error={errors.get("/repeat")}
        onChange={(event) => onChange("repeat", event.currentTarget.value)}
      />
      <TagsInput
        label="Escalate to"
        description="These receivers are also notified if nobody acknowledges an incident. For triggers without an escalation of their own."
        disabled={disabled}
        data={receivers}
        value={escalate.to}
        error={errorAt(/^\/escalate(\/to|$)/)}
        onChange={(to) => onChange("escalate", { ...escalate, to })}
      />
      {escalate.to.length > 0 && (
        <SpanField
          label="Escalate after"
          description="The time since the first notification."
          disabled={disabled}
          value={escalate.after}
          error={errors.get("/escalate/after")}
          onChange={(after) => onChange("escalate", { ...escalate, after })}
        />
      )}
    </>
  );
}
