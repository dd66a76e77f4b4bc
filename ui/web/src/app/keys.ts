import { useEffect, useRef } from "react";
import { useLocation, useNavigate } from "react-router";
import { useMay } from "../api/rights";
import { runFrom } from "../lib/runs/target";
import { MENU } from "../pages";
import { expectInput, keepKey, takeTyped } from "./TypedAhead";

/** All keys except those that open entries of the menu. */
export const KEYS: [string, string][] = [
  ["/", "search everything"],
  ["c", "run a command"],
  ["a", "answer the question of a task"],
  ["?", "this list"],
  ["Esc", "close what is open"],
  ["← →", "on a graph: pan"],
  ["+ −", "on a graph: zoom; Esc goes back"],
];

function isTyping(target: EventTarget | null): target is HTMLElement {
  return (
    target instanceof HTMLElement && (target.isContentEditable || /^(INPUT|TEXTAREA|SELECT)$/.test(target.tagName))
  );
}

/** How long after `g` the second key may come, in ms. */
const CHORD_MS = 1500;

/** Handles the keys that work on every page, unless somebody is typing into an input. */
export function useKeys(find: () => void, help: () => void): void {
  const navigate = useNavigate();
  const chord = useRef(0);
  const mayRun = useMay("operator", "somewhere");
  const { pathname, search } = useLocation();
  useEffect(() => {
    const pressed = (event: KeyboardEvent) => {
      if ((event.metaKey || event.ctrlKey) && event.key === "k") {
        event.preventDefault();
        expectInput();
        find();
        return;
      }
      if (isTyping(event.target)) {
        // The input has the focus, so it gets its keys itself.
        takeTyped();
        if (event.key === "Enter" && event.target.role === "combobox") {
          // Enter chooses from the open list. It must not submit the form around it.
          event.preventDefault();
        }
        return;
      }
      if (event.defaultPrevented || event.ctrlKey || event.metaKey || event.altKey) {
        return;
      }
      if (keepKey(event)) {
        return;
      }
      if (Date.now() - chord.current < CHORD_MS) {
        const place = MENU.find((one) => [...(one.key ?? "")].includes(event.key));
        chord.current = 0;
        if (place) {
          event.preventDefault();
          void navigate(place.to);
          return;
        }
      }
      if (event.key === "g") {
        chord.current = Date.now();
      } else if (event.key === "/") {
        event.preventDefault();
        expectInput();
        find();
      } else if (event.key === "?") {
        help();
      } else if (event.key === "a") {
        const answer = document.querySelector<HTMLInputElement>(".question input");
        if (answer) {
          event.preventDefault();
          answer.focus();
        }
      } else if (event.key === "c" && mayRun) {
        event.preventDefault();
        const command = document.getElementById("command");
        if (command) {
          command.focus();
        } else {
          expectInput();
          void navigate(runFrom(pathname, search));
        }
      }
    };
    addEventListener("keydown", pressed);
    return () => removeEventListener("keydown", pressed);
  }, [find, help, navigate, mayRun, pathname, search]);
}
