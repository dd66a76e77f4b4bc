import { type ReactNode, useState } from "react";
import { Icon } from "../Icon";
import "./form.css";

/** A part of a form that most people do not need. It opens by itself when it `isNeeded`: it has a value or an error. */
export function Fold({
  title,
  isNeeded = false,
  children,
}: {
  title: string;
  isNeeded?: boolean;
  children: ReactNode;
}) {
  const [isOpen, setOpen] = useState(isNeeded);
  if (isNeeded && !isOpen) {
    setOpen(true);
  }
  return (
    <div className="form-fold whole">
      <button type="button" aria-expanded={isOpen} disabled={isNeeded} onClick={() => setOpen(!isOpen)}>
        <Icon name={isOpen ? "down" : "right"} size={12} />
        {title}
      </button>
      {isOpen && children}
    </div>
  );
}
