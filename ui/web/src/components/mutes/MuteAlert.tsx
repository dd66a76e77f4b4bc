import { Button, Modal, Textarea } from "@mantine/core";
import { useState } from "react";
import { selectorOf } from "../../lib/triggers/mute";
import { MuteForm } from "./MuteForm";

/** A button that mutes an alert by its labels. Whoever deletes some of them mutes more alerts. */
export function MuteAlert({ labels, label }: { labels: Record<string, string>; label: string }) {
  const [selector, setSelector] = useState<string | null>(null);
  const value = selector?.trim();
  return (
    <>
      <Button aria-label={label} onClick={() => setSelector(selectorOf(labels))}>
        Mute…
      </Button>
      <Modal opened={selector !== null} onClose={() => setSelector(null)} title="Mute alerts">
        <MuteForm scopes={value ? [{ field: "alert_labels", value }] : []} onDone={() => setSelector(null)}>
          <Textarea
            label="With these labels"
            description="Delete some labels to mute more alerts."
            autosize
            spellCheck={false}
            value={selector ?? ""}
            onChange={(event) => setSelector(event.currentTarget.value)}
          />
        </MuteForm>
      </Modal>
    </>
  );
}
