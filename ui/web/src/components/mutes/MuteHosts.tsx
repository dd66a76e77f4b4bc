import { Button, Modal } from "@mantine/core";
import { useState } from "react";
import { listText, plural } from "../../lib/graphs/value";
import { Icon } from "../Icon";
import { MuteForm } from "./MuteForm";

/** Each host gets a mute of its own, so that it can be unmuted alone. */
const HOSTS_MAX = 100;

/** A button that mutes some hosts. */
export function MuteHosts({ hosts }: { hosts: string[] }) {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <Button leftSection={<Icon name="mute" size={14} />} disabled={hosts.length === 0} onClick={() => setOpen(true)}>
        Mute…
      </Button>
      <Modal opened={isOpen} onClose={() => setOpen(false)} title={`Mute ${plural(hosts.length, "host")}`}>
        {hosts.length > HOSTS_MAX ? (
          <p>
            You can mute up to {HOSTS_MAX} single hosts at once. For more, filter the list by a label such as zone=b and
            mute the label, or mute their cluster under Mutes.
          </p>
        ) : (
          <MuteForm scopes={hosts.map((value) => ({ field: "node", value }))} onDone={() => setOpen(false)}>
            <p className="quiet">{listText(hosts, 8)}</p>
          </MuteForm>
        )}
      </Modal>
    </>
  );
}
