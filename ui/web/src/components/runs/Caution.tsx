import type { ReactNode } from "react";
import "./Caution.css";

/** A warning about something that is allowed, but is often not meant. It shows nothing without a text. */
export function Caution({ children }: { children: ReactNode }) {
  return (
    children && (
      <p className="run-caution" role="status">
        {children}
      </p>
    )
  );
}
