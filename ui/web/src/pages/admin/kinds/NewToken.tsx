import { Button, Modal } from "@mantine/core";
import { useNavigate } from "react-router";
import type { Document } from "../../../api/kinds";
import { say } from "../../../app/toast";
import { DONE } from "../../../components/editor/Unsaved";

/** Shows a token that has just been created, the only time that this is possible. */
export function NewToken({
  document,
  onClose,
}: {
  document: (Pick<Document, "name"> & { token?: unknown }) | undefined;
  /** By default, closing leads to the list of tokens. */
  onClose?: () => void;
}) {
  const navigate = useNavigate();
  const token = String(document?.token ?? "");
  return (
    <Modal
      opened={token !== ""}
      onClose={onClose ?? (() => void navigate("/admin/tokens", DONE))}
      // Only its button closes it: the token would be lost by accident.
      closeOnClickOutside={false}
      closeOnEscape={false}
      title={`Token ${document?.name}`}
    >
      <div className="stack">
        <p>Copy it now: it cannot be shown again, because only its hash is stored.</p>
        <pre className="block" tabIndex={0}>
          {token}
        </pre>
        <div>
          <Button
            variant="filled"
            onClick={() => void navigator.clipboard?.writeText(token).then(() => say("Copied."))}
          >
            Copy
          </Button>
        </div>
      </div>
    </Modal>
  );
}
