import { Button, Modal } from "@mantine/core";
import { type ReactNode, useState } from "react";

/** Asks before something is done that cannot be undone. */
export function Confirm({
  open,
  title,
  text,
  verb,
  stay = "Cancel",
  returnFocus = true,
  onClose,
  onYes,
  children,
}: {
  open: boolean;
  title: string;
  /** A paragraph, or several. */
  text: string | string[];
  verb: string;
  /** The label of the button that cancels. */
  stay?: string;
  /** Whether what had the focus before gets it back. */
  returnFocus?: boolean;
  onClose: () => void;
  onYes: () => Promise<unknown>;
  /** Choices below the text. */
  children?: ReactNode;
}) {
  const [busy, setBusy] = useState(false);
  return (
    <Modal opened={open} onClose={onClose} title={title} size="sm" returnFocus={returnFocus}>
      <div className="stack">
        {[text].flat().map((paragraph) => (
          <p key={paragraph}>{paragraph}</p>
        ))}
        {children}
        <div className="row">
          <Button
            variant="filled"
            data-danger
            loading={busy}
            onClick={() => {
              setBusy(true);
              void onYes().finally(() => {
                setBusy(false);
                onClose();
              });
            }}
          >
            {verb}
          </Button>
          <Button onClick={onClose}>{stay}</Button>
        </div>
      </div>
    </Modal>
  );
}
