import { Modal } from "@mantine/core";
import type { ReactNode } from "react";
import { MENU } from "../pages";
import { KEYS } from "./keys";

/** All keys, and what they do. */
export function KeyList({ open, onClose }: { open: boolean; onClose: () => void }) {
  return (
    <Modal opened={open} onClose={onClose} title="Keys" size="sm">
      <dl className="facts" style={{ gridTemplateColumns: "90px 1fr" }}>
        {KEYS.map(([key, what]) => (
          <Key key={key} what={what}>
            <kbd>{key}</kbd>
          </Key>
        ))}
        {MENU.filter((entry) => entry.key).map((entry) => (
          <Key key={entry.to} what={entry.text}>
            <kbd>g</kbd> <kbd>{entry.key?.[0]}</kbd>
          </Key>
        ))}
      </dl>
    </Modal>
  );
}

function Key({ what, children }: { what: string; children: ReactNode }) {
  return (
    <div style={{ display: "contents" }}>
      <dt>{children}</dt>
      <dd>{what}</dd>
    </div>
  );
}
