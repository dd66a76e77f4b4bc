import { Button, Modal, TextInput } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { type Schemas, send } from "../../api/client";
import { client, triggerState } from "../../api/queries";
import { sayProblem } from "../../app/toast";
import { Badge, When } from "../../components/parts";

export function Acknowledge({ name }: { name: string }) {
  const [open, setOpen] = useState(false);
  const [note, setNote] = useState("");
  const acknowledge = useMutation({
    mutationFn: () => send<Schemas["TriggerState"]>("POST", `/api/v1/triggers/${name}/acknowledge`, { note }),
    onSuccess: (state) => {
      setOpen(false);
      client.setQueryData(triggerState(name).queryKey, state);
    },
    onError: sayProblem,
  });
  return (
    <>
      <Button variant="filled" onClick={() => setOpen(true)}>
        Acknowledge
      </Button>
      <Modal opened={open} onClose={() => setOpen(false)} title={`Acknowledge ${name}`} size="sm">
        <form
          className="stack"
          onSubmit={(event) => {
            event.preventDefault();
            acknowledge.mutate();
          }}
        >
          <p>The trigger stops its reminders and does not escalate, until a further alert fires.</p>
          <TextInput
            data-autofocus
            label="Note (optional)"
            placeholder="I am on it"
            value={note}
            onChange={(event) => setNote(event.currentTarget.value)}
          />
          <Button type="submit" variant="filled" loading={acknowledge.isPending}>
            Acknowledge
          </Button>
        </form>
      </Modal>
    </>
  );
}

export function Acknowledged({ by: { by, at, note } }: { by: Schemas["Acknowledgement"] }) {
  return (
    <p>
      <Badge state="acknowledged" /> by {by.split("/").pop()}, <When at={at} />
      {note && `: ${note}`}
    </p>
  );
}
