import { Modal } from "@mantine/core";
import { useQueries } from "@tanstack/react-query";
import { useId, useRef, useState } from "react";
import { useNavigate } from "react-router";
import { useRights } from "../api/rights";
import { type Findable, resultsFor } from "../lib/navigation/find";
import { MENU, PAGES } from "../pages";
import "./Finder.css";
import type { Wanted } from "./page";
import { TypedAhead } from "./TypedAhead";

const PLACES: Wanted[] = [
  ...MENU.map(({ to, text, more, needs }) => ({ to, text, what: "page", more, needs })),
  ...PAGES.flatMap((page) => page.found ?? []),
];
const THINGS = PAGES.flatMap((page) => page.things ?? []);

/** All that the person who is logged in may find. */
function useThings(): Findable[] {
  const things = useQueries({ queries: THINGS, combine: (lists) => lists.flatMap((list) => list.data ?? []) });
  const may = useRights();
  return [...PLACES, ...things].filter(({ needs }) => !needs || may(...needs));
}

/** Searches pages and objects. It can be opened on every page. */
export function Finder({ open, onClose }: { open: boolean; onClose: () => void }) {
  return (
    <Modal
      opened={open}
      onClose={onClose}
      withCloseButton={false}
      padding={0}
      size={560}
      yOffset="12vh"
      title="Search"
      styles={{ header: { display: "none" } }}
      className="finder"
    >
      <Search onClose={onClose} />
    </Modal>
  );
}

function Search({ onClose }: { onClose: () => void }) {
  const [typed, setTyped] = useState("");
  const [at, setAt] = useState(0);
  const found = resultsFor(useThings(), typed);
  const navigate = useNavigate();
  const list = useRef<HTMLDivElement>(null);
  const id = useId();
  const go = (thing: Findable | undefined) => {
    if (thing) {
      onClose();
      void navigate(thing.to);
    }
  };
  const chosen = Math.min(at, found.length - 1);
  const move = (by: number) => {
    const next = (chosen + by + found.length) % Math.max(1, found.length);
    setAt(next);
    list.current?.children[next]?.scrollIntoView({ block: "nearest" });
  };
  return (
    <>
      <TypedAhead give={setTyped} />
      <input
        value={typed}
        placeholder="Nodes, counters, triggers, pages, outputs…"
        role="combobox"
        aria-label="Search everything"
        aria-expanded="true"
        aria-controls={id}
        aria-activedescendant={`${id}-${chosen}`}
        // biome-ignore lint/a11y/noAutofocus: it was opened to type
        autoFocus
        data-autofocus
        onChange={(event) => {
          setTyped(event.currentTarget.value);
          setAt(0);
        }}
        onKeyDown={(event) => {
          if (event.key === "ArrowDown" || event.key === "ArrowUp") {
            event.preventDefault();
            move(event.key === "ArrowDown" ? 1 : -1);
          } else if (event.key === "Enter") {
            go(found[chosen]);
          }
        }}
      />
      <div ref={list} id={id} role="listbox" aria-label="Found">
        {found.map((thing, index) => (
          // biome-ignore lint/a11y/useKeyWithClickEvents: the input above handles the keys
          // biome-ignore lint/a11y/useFocusableInteractive: the focus stays in the input above
          <div
            key={`${thing.what}-${thing.to}-${thing.text}`}
            id={`${id}-${index}`}
            role="option"
            aria-selected={index === chosen}
            onMouseMove={() => setAt(index)}
            onClick={() => go(thing)}
          >
            <span>{thing.text}</span>
            {thing.more && <span className="quiet small cut">{thing.more}</span>}
            <span className="quiet small push">{thing.what}</span>
          </div>
        ))}
      </div>
    </>
  );
}
