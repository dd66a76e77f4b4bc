import { Button, Radio, SegmentedControl, TextInput } from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { send } from "../../api/client";
import { muteWindows } from "../../api/mutes";
import { client, objects } from "../../api/queries";
import { usePrefs } from "../../app/prefs";
import { say } from "../../app/toast";
import { listText } from "../../lib/graphs/value";
import { inputMoment, inputText, momentText, spanText } from "../../lib/time";
import { heldActions } from "../../lib/triggers/heldSteps";
import { scopeText, type Window } from "../../lib/triggers/maintenance";
import { mutedText, muteWindow, type Scope } from "../../lib/triggers/mute";
import { Trouble } from "../parts";
import { useWindows } from "./useWindows";

const HOUR = 3_600_000;
const UNTIL = "until";
const SPANS = [0.5, 2, 8, 24, 168].map((hours) => ({ value: String(hours * HOUR), label: spanText(hours * HOUR) }));
/** So many requests are sent at once. Operators may not apply many documents in one. */
const BATCH = 5;

async function put(windows: Window[]): Promise<void> {
  for (let at = 0; at < windows.length; at += BATCH) {
    const batch = windows.slice(at, at + BATCH);
    await Promise.all(batch.map((one) => send("PUT", `/api/v1/maintenance-windows/${one.name}`, one)));
  }
}

/** Asks for how long and why, and says which steps will not run. `children` are further inputs. */
export function MuteForm({ scopes, onDone, children }: { scopes: Scope[]; onDone: () => void; children?: ReactNode }) {
  const { zone } = usePrefs();
  const [span, setSpan] = useState(String(2 * HOUR));
  const [until, setUntil] = useState(() => inputText(Date.now() + 2 * HOUR, zone).slice(0, 16));
  const [part, setPart] = useState("both");
  const [reason, setReason] = useState("");
  const triggers = useQuery(objects("trigger"));
  const hosts = useQuery(objects("node"));
  const end = () => (span === UNTIL ? (inputMoment(until, zone) ?? 0) : Date.now() + Number(span));
  const windows = () => scopes.map((scope) => muteWindow(scope, Date.now(), end()));
  const names = new Set(windows().map(({ name }) => name));
  const present = useWindows().filter(({ name }) => names.has(name));
  const actions = listText(heldActions(windows(), triggers.data ?? [], hosts.data ?? []));
  const isAhead = end() > Date.now();
  const time = span === UNTIL ? `until ${momentText(end(), zone)}` : `for ${spanText(Number(span))}`;
  const only = part === "messages" || part === "steps" ? part : undefined;
  const mute = useMutation({
    mutationFn: () => put(windows().map((one) => ({ ...one, only, reason: reason.trim() }))),
    onSettled: () => client.refetchQueries(muteWindows),
    onSuccess: () => {
      // Alerts name the window that mutes them.
      void client.invalidateQueries({ queryKey: ["trigger-state", "list"] });
      say(`Muted ${listText(scopes.map(mutedText))} ${time}.`);
      onDone();
    },
  });
  return (
    <form
      className="stack"
      onSubmit={(event) => {
        event.preventDefault();
        mute.mutate();
      }}
    >
      {children}
      <SegmentedControl
        aria-label="How long"
        data={[...SPANS, { value: UNTIL, label: "Until…" }]}
        value={span}
        onChange={setSpan}
      />
      {span === UNTIL && (
        <TextInput
          type="datetime-local"
          label={`Until (${zone})`}
          value={until}
          error={!isAhead && "Choose a time in the future."}
          onChange={(event) => setUntil(event.currentTarget.value)}
        />
      )}
      <TextInput
        data-autofocus
        label="Reason (optional)"
        placeholder="such as: known, fixed tonight"
        value={reason}
        onChange={(event) => setReason(event.currentTarget.value)}
      />
      <Radio.Group label="Hold back" value={part} onChange={setPart}>
        <Radio mt={6} value="both" label="Notifications and steps" />
        <Radio mt={6} value="messages" label="Only notifications: steps still run" />
        <Radio mt={6} value="steps" label="Only steps: notifications are still sent" />
      </Radio.Group>
      {actions && only !== "messages" && (
        <p className="notice" role="status">
          <strong>{actions} will not run</strong> during this mute. If the condition still holds when the mute ends, the
          steps run then.
        </p>
      )}
      {present.length > 0 && (mute.isIdle || mute.isError) && (
        <p className="small">Muted already: {listText(present.map(scopeText))}. This replaces that mute.</p>
      )}
      <Trouble error={mute.error} />
      <Button
        type="submit"
        size="sm"
        variant="filled"
        disabled={!isAhead || scopes.length === 0}
        loading={mute.isPending || triggers.isPending || hosts.isPending}
      >
        Mute {isAhead && time}
      </Button>
    </form>
  );
}
