import type { ReactNode } from "react";
import "./Caution.css";

/** A warning about something that is allowed, but is often not meant. */
export function Caution({ children }: { children: ReactNode }) {
  return (
    <p className="run-caution" role="status">
      {children}
    </p>
  );
}
