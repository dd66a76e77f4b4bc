import { Button } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { send } from "../../api/client";
import { muteWindows } from "../../api/mutes";
import { client, objects, triggerStates } from "../../api/queries";
import { usePrefs } from "../../app/prefs";
import { sayProblem } from "../../app/toast";
import { listText, plural } from "../../lib/graphs/value";
import { momentText } from "../../lib/time";
import { heldActions, releasedBy } from "../../lib/triggers/heldSteps";
import { scopeText, type Window } from "../../lib/triggers/maintenance";
import { muteName, type Scope } from "../../lib/triggers/mute";
import { Confirm } from "../Confirm";

interface Props {
  window: Window;
  /** What the Mute button of this page mutes. */
  scope?: Scope | undefined;
  text: string;
  label?: string;
}

const NAMED_MAX = 5;

/** What happens if a window ends now, by the newest states. */
export async function consequences(window: Window): Promise<string[]> {
  const [triggers, states, windows, hosts] = await Promise.all([
    client.fetchQuery(objects("trigger")),
    client.fetchQuery({ ...triggerStates, staleTime: 0 }),
    client.fetchQuery(muteWindows),
    client.fetchQuery(objects("node")),
  ]);
  const released = releasedBy(window, { triggers, states, windows, hosts }, Date.now());
  if (released.length > NAMED_MAX) {
    return [
      ...released.slice(0, NAMED_MAX),
      `The steps of ${plural(released.length - NAMED_MAX, "more trigger")} will also run now.`,
    ];
  }
  const actions = listText(heldActions([window], triggers, hosts));
  const usual = actions
    ? `${actions} can run again. If a condition holds now, the steps run at once.`
    : "Alerts that the mute holds back fire at once.";
  return released.length > 0 ? released : [usual];
}

/** Ends a mute. That may start commands, so it first says which. */
export function EndWindow({ window, scope, text, label }: Props) {
  const { name, to, reason } = window;
  const { zone } = usePrefs();
  const [asks, setAsks] = useState(false);
  const look = useMutation({ mutationFn: consequences, onSuccess: () => setAsks(true), onError: sayProblem });
  const end = async () => {
    await send("DELETE", `/api/v1/maintenance-windows/${name}`);
    await client.refetchQueries(muteWindows);
    // Alerts and incidents name the window that mutes them.
    void client.invalidateQueries({ queryKey: ["trigger-state", "list"] });
  };
  return (
    <>
      <Button aria-label={label} loading={look.isPending} onClick={() => look.mutate(window)}>
        {text}
      </Button>
      <Confirm
        open={asks}
        title={`Unmute ${window.cluster ? "cluster " : ""}${scopeText(window)}?`}
        text={[
          ...(look.data ?? []),
          `The mute would last until ${momentText(Date.parse(to), zone)}.${reason ? ` Its reason: ${reason}` : ""}`,
          ...(window.cron ? ["This mute recurs. Unmuting deletes it, so it will not recur."] : []),
          ...(scope && name === muteName(scope) ? [] : ["Somebody else may rely on this mute."]),
        ]}
        verb="Unmute"
        onYes={() => end().catch(sayProblem)}
        onClose={() => setAsks(false)}
      />
    </>
  );
}
