import { Button, Menu } from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import { send } from "../../api/client";
import { objects } from "../../api/queries";
import { useNow } from "../../app/prefs";
import { sayProblem } from "../../app/toast";
import { mutes } from "../../lib/maintenance";
import { parseSpan } from "../../lib/time";

const WINDOWS = "/api/v1/maintenance-windows";
const SPANS = ["30m", "2h", "8h", "24h", "7d"];
const NAME_MAX = 63;
/** A window begins this much earlier, because the clock of the control plane may be behind. */
const EARLY_MS = 60_000;

/** Mutes a trigger, or ends the window that mutes only this trigger. */
export function Mute({ name }: { name: string }) {
  const windows = useQuery(objects("maintenance-window"));
  const now = Math.max(useNow(30_000), Date.now());
  const own = mutes(windows.data ?? [], undefined, null, now, { trigger: name });
  const after = { onSuccess: () => windows.refetch(), onError: sayProblem };
  const mute = useMutation({
    mutationFn: async (span: string) => {
      const window = await windowName(name);
      const from = new Date(Date.now() - EARLY_MS).toISOString();
      const to = new Date(Date.now() + (parseSpan(span) ?? 0)).toISOString();
      return send("PUT", `${WINDOWS}/${window}`, { name: window, trigger: name, from, to });
    },
    ...after,
  });
  const end = useMutation({ mutationFn: (window: string) => send("DELETE", `${WINDOWS}/${window}`), ...after });
  if (own) {
    return (
      <Button loading={end.isPending} onClick={() => end.mutate(own.name)}>
        Unmute
      </Button>
    );
  }
  return (
    <Button.Group>
      <Button loading={mute.isPending} onClick={() => mute.mutate("2h")}>
        Mute for 2h
      </Button>
      <Menu position="bottom-end">
        <Menu.Target>
          <Button px={8} aria-label="Mute for another time">
            …
          </Button>
        </Menu.Target>
        <Menu.Dropdown>
          {SPANS.map((span) => (
            <Menu.Item key={span} onClick={() => mute.mutate(span)}>
              Mute for {span}
            </Menu.Item>
          ))}
        </Menu.Dropdown>
      </Menu>
    </Button.Group>
  );
}

/** The name that `rscaler mute` gives the window, so that `rscaler unmute` finds it. */
async function windowName(trigger: string): Promise<string> {
  const plain = `mute-trigger-${trigger}`;
  if (plain.length <= NAME_MAX) {
    return plain;
  }
  const hash = new Uint8Array(await crypto.subtle.digest("SHA-256", new TextEncoder().encode(plain)), 0, 6);
  return `mute-${[...hash].map((byte) => byte.toString(16).padStart(2, "0")).join("")}`;
}
