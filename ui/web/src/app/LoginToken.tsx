import { Modal } from "@mantine/core";
import type { Schemas } from "../api/client";
import { CopyBlock } from "../components/CopyBlock";
import { When } from "../components/parts";
import { BASE_PATH } from "../lib/plane/basePath";

/** Shows a token for the command line, the only time that this is possible. */
export function LoginToken({ login, onClose }: { login: Schemas["LoginAnswer"]; onClose: () => void }) {
  const lines = `export RSCALER_API=${location.origin}${BASE_PATH}\nexport RSCALER_TOKEN=${login.token}`;
  return (
    <Modal
      opened
      onClose={onClose}
      closeOnClickOutside={false}
      size="lg"
      zIndex={300}
      title="Token for the command line"
    >
      <div className="stack">
        <p>Copy these lines into a shell now: the token cannot be shown again.</p>
        <CopyBlock text={lines} />
        <p className="quiet">
          It has your rights. It ends <When at={login.expires} />, or when you log out here.
        </p>
      </div>
    </Modal>
  );
}
