import { Button, Modal, Radio } from "@mantine/core";
import { useState } from "react";
import { mutedText, muteName, type Scope } from "../../lib/triggers/mute";
import { Icon } from "../Icon";
import { EndWindow } from "./EndWindow";
import { MuteForm } from "./MuteForm";
import { useWindows } from "./useWindows";

/**
 * Mutes a trigger, an incident, a host or the hosts with some labels, or ends that mute. It leaves all other windows alone. With `cluster`, it
 * offers to mute that instead.
 */
export function Mute({ scope, cluster }: { scope: Scope; cluster?: string | undefined }) {
  const own = useWindows().find((one) => one.name === muteName(scope));
  const [isOpen, setOpen] = useState(false);
  const [reach, setReach] = useState("own");
  // Triggers and hosts are named by the title of their page.
  const what = scope.field === "node_labels" ? ` ${scope.value}` : "";
  const open = () => {
    setReach("own");
    setOpen(true);
  };
  return (
    <>
      {own ? (
        <EndWindow window={own} scope={scope} text={`Unmute${what}`} />
      ) : (
        <Button leftSection={<Icon name="mute" size={14} />} onClick={open}>
          Mute{what}…
        </Button>
      )}
      <Modal opened={isOpen} onClose={() => setOpen(false)} title={`Mute ${mutedText(scope)}`}>
        <MuteForm
          scopes={[cluster && reach === "cluster" ? { field: "cluster", value: cluster } : scope]}
          onDone={() => setOpen(false)}
        >
          {cluster && (
            <Radio.Group label="What" value={reach} onChange={setReach}>
              <Radio mt={6} value="own" label={`Only ${scope.value}`} />
              <Radio mt={6} value="cluster" label={`All triggers of ${cluster}`} />
            </Radio.Group>
          )}
        </MuteForm>
      </Modal>
    </>
  );
}
