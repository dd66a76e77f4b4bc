import { Button, Modal, TextInput } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { sayProblem } from "../../app/toast";

interface Props {
  /** The label of both buttons, such as `Acknowledge`. */
  verb: string;
  /** What it acts on, such as `incident 41`. */
  object: string;
  /** What will happen. */
  text: string;
  placeholder: string;
  isMain?: boolean | undefined;
  act: (note: string) => Promise<unknown>;
}

/** A button that asks for a note before it acts. */
export function NoteButton({ verb, object, text, placeholder, isMain, act }: Props) {
  const [open, setOpen] = useState(false);
  const [note, setNote] = useState("");
  const action = useMutation({ mutationFn: act, onSuccess: () => setOpen(false), onError: sayProblem });
  const title = `${verb} ${object}`;
  return (
    <>
      <Button variant={isMain ? "filled" : "default"} aria-label={title} onClick={() => setOpen(true)}>
        {verb}
      </Button>
      <Modal opened={open} onClose={() => setOpen(false)} title={title} size="sm">
        <form
          className="stack"
          onSubmit={(event) => {
            event.preventDefault();
            action.mutate(note.trim());
          }}
        >
          <p>{text}</p>
          <TextInput
            data-autofocus
            label="Note (optional)"
            placeholder={placeholder}
            value={note}
            onChange={(event) => setNote(event.currentTarget.value)}
          />
          <Button type="submit" variant="filled" loading={action.isPending}>
            {verb}
          </Button>
        </form>
      </Modal>
    </>
  );
}
