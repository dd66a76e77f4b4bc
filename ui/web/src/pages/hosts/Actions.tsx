import { ActionIcon, Button, Menu, Modal } from "@mantine/core";
import { useState } from "react";
import { Link } from "react-router";
import type { Schemas } from "../../api/client";
import { useRights } from "../../api/rights";
import { CHANGES, type Change, ChangeHosts } from "../../components/hosts/ChangeHosts";
import { Icon } from "../../components/Icon";
import { EndWindow } from "../../components/mutes/EndWindow";
import { MuteForm } from "../../components/mutes/MuteForm";
import { useWindows } from "../../components/mutes/useWindows";
import { historyPath, terminalPath } from "../../lib/navigation/paths";
import { addJvmPath } from "../../lib/setup/paths";
import { mutedText, muteName, type Scope } from "../../lib/triggers/mute";
import { CordonForm, isCordoned, Uncordon } from "./Cordon";

interface Props {
  node: Schemas["Node"];
  stand: Schemas["NodeState"] | undefined;
  onTest: () => void;
  onLook: () => void;
}

/** Run, Terminal, and a menu with all else. A mute or a cordon has a button that ends it, so that nobody forgets it. */
export function Actions({ node, stand, onTest, onLook }: Props) {
  const { name, cluster, ssh_profile: profile, jvms = [] } = node;
  const may = useRights();
  const mayRun = may("operator", { node: name });
  const mayChange = may("admin", { node: name });
  const [change, setChange] = useState<Change | null>(null);
  const scope: Scope = { field: "node", value: name };
  const mute = useWindows().find((one) => one.name === muteName(scope));
  const [dialog, setDialog] = useState<"mute" | "cordon" | null>(null);
  const close = () => setDialog(null);
  const link = (to: string, text: string) => (
    <Menu.Item component={Link} to={to}>
      {text}
    </Menu.Item>
  );
  return (
    <>
      {mayRun && (
        <>
          {mute && <EndWindow window={mute} scope={scope} text="Unmute" />}
          {stand && isCordoned(stand) && <Uncordon node={name} />}
          <Button
            component={Link}
            to={`/run?node=${encodeURIComponent(name)}`}
            leftSection={<Icon name="run" size={14} />}
          >
            Run
          </Button>
        </>
      )}
      {profile && may("terminals", { node: name }) && (
        <Button component={Link} to={terminalPath(name)} leftSection={<Icon name="terminal" size={14} />}>
          Terminal
        </Button>
      )}
      <Menu position="bottom-end" withinPortal>
        <Menu.Target>
          <ActionIcon variant="default" size={30} aria-label={`Menu of ${name}`}>
            <Icon name="more" />
          </ActionIcon>
        </Menu.Target>
        <Menu.Dropdown>
          {mayRun && (
            <>
              {!mute && <Menu.Item onClick={() => setDialog("mute")}>Mute…</Menu.Item>}
              {stand && !isCordoned(stand) && <Menu.Item onClick={() => setDialog("cordon")}>Cordon…</Menu.Item>}
              {(profile || jvms.length > 0) && <Menu.Item onClick={onTest}>Test connection</Menu.Item>}
            </>
          )}
          {profile && may("admin", { cluster }) && <Menu.Item onClick={onLook}>Look for services</Menu.Item>}
          {may("admin") && link(addJvmPath({ node: name }), "Add a JVM")}
          {link(historyPath("node", name), "History")}
          {link(`/admin/nodes/${encodeURIComponent(name)}`, mayChange ? "Edit" : "Configuration")}
          {mayChange &&
            CHANGES.map((verb) => (
              <Menu.Item key={verb} onClick={() => setChange(verb)}>
                {verb}…
              </Menu.Item>
            ))}
        </Menu.Dropdown>
      </Menu>
      {change && <ChangeHosts verb={change} hosts={[node]} onClose={() => setChange(null)} />}
      <Modal opened={dialog === "mute"} onClose={close} title={`Mute ${mutedText(scope)}`}>
        <MuteForm scopes={[scope]} onDone={close} />
      </Modal>
      <Modal opened={dialog === "cordon"} onClose={close} title={`Take ${name} out of service`}>
        <CordonForm node={name} onDone={close} />
      </Modal>
    </>
  );
}
