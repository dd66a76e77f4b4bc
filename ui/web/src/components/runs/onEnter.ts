import type { KeyboardEvent } from "react";

/** Enter in a field must not start the run: that takes the button, or Ctrl and Enter. */
export function onEnter(event: KeyboardEvent<HTMLFormElement>) {
  if (event.key === "Enter" && event.target instanceof HTMLInputElement) {
    event.preventDefault();
    if (event.ctrlKey || event.metaKey) {
      event.currentTarget.requestSubmit();
    }
  }
}
