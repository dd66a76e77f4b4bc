import { Button, Menu } from "@mantine/core";
import { useState } from "react";
import { Link } from "react-router";
import { send } from "../../api/client";
import type { Document } from "../../api/kinds";
import { client, objects } from "../../api/queries";
import { say, sayProblem } from "../../app/toast";
import { Confirm } from "../../components/Confirm";
import { ReceiverDialog } from "../../components/receivers/ReceiverDialog";
import { ownSecrets } from "../../lib/receivers/draft";

async function remove({ name, version }: Document): Promise<void> {
  const secrets = await client.fetchQuery({ ...objects("secret"), staleTime: 0 });
  const actions = await client.fetchQuery(objects("action"));
  await send("DELETE", `/api/v1/actions/${name}`, undefined, { "if-match": `"${version}"` });
  say(`${name} is deleted.`);
  for (const secret of ownSecrets(name, secrets, actions)) {
    await send("DELETE", `/api/v1/secrets/${secret.name}`);
  }
}

/** The buttons that change or delete a receiver. */
export function Change({ action, onEdit }: { action: Document; onEdit: () => void }) {
  const { name } = action;
  const [open, setOpen] = useState<"edit" | "delete" | null>(null);
  return (
    <>
      <Button
        aria-label={`Edit ${name}`}
        onClick={() => {
          onEdit();
          setOpen("edit");
        }}
      >
        Edit
      </Button>
      <Menu position="bottom-end">
        <Menu.Target>
          <Button px={8} aria-label={`More for ${name}`}>
            …
          </Button>
        </Menu.Target>
        <Menu.Dropdown>
          <Menu.Item component={Link} to={`/runs?action=${name}`}>
            Its messages
          </Menu.Item>
          <Menu.Item component={Link} to={`/admin/actions/${name}`}>
            Templates and all other options
          </Menu.Item>
          <Menu.Item onClick={() => setOpen("delete")}>Delete</Menu.Item>
        </Menu.Dropdown>
      </Menu>
      {open === "edit" && <ReceiverDialog opened receiver={action} onClose={() => setOpen(null)} />}
      <Confirm
        open={open === "delete"}
        title={`Delete ${name}?`}
        text="The receiver is deleted, with the secrets that this page created for it. If something still uses it, nothing is deleted."
        verb="Delete"
        onYes={() => remove(action).catch(sayProblem)}
        onClose={() => setOpen(null)}
      />
    </>
  );
}
