import { useState } from "react";
import { ReceiverDialog } from "./ReceiverDialog";

interface Props {
  opened: boolean;
  onClose: () => void;
  /** Called when the dialog closes, not earlier, so that there is time to read the result of a test. */
  onCreated?: (name: string) => void;
}

/** The dialog for a new receiver. If it is closed without saving, it keeps what was typed. */
export function NewReceiver({ opened, onClose, onCreated }: Props) {
  const [made, setMade] = useState(0);
  return (
    <ReceiverDialog
      key={made}
      opened={opened}
      onClose={(name) => {
        if (name) {
          setMade(made + 1);
          onCreated?.(name);
        }
        onClose();
      }}
    />
  );
}
