import { ActionIcon } from "@mantine/core";
import { useEffect, useRef, useState } from "react";
import { Outlet, useLocation } from "react-router";
import { useLiveUpdates } from "../api/live";
import { Brand } from "../components/Brand";
import { Icon } from "../components/Icon";
import { BelowHead } from "../components/parts";
import { Trouble } from "./Connection";
import { Finder } from "./Finder";
import { KeyList } from "./KeyList";
import { useKeys } from "./keys";
import { MenuTabs, Navigation } from "./Navigation";
import { useMenu } from "./useMenu";
import "./Shell.css";

const TABS = <MenuTabs />;

export function Shell() {
  useLiveUpdates();
  const [open, setOpen] = useMenu();
  const [finding, setFinding] = useState(false);
  const [helping, setHelping] = useState(false);
  const { pathname } = useLocation();
  const first = useRef(true);
  useKeys(
    () => setFinding(true),
    () => setHelping(true),
  );
  // biome-ignore lint/correctness/useExhaustiveDependencies: a new page begins at its top
  useEffect(() => {
    if (!first.current) {
      scrollTo(0, 0);
      const content = document.getElementById("content");
      // An input of the new page may have the focus already.
      if (content && !content.contains(document.activeElement)) {
        content.focus({ preventScroll: true });
      }
    }
    first.current = false;
  }, [pathname]);
  const close = () => setOpen(false);
  return (
    <div className="frame">
      <a href="#content" className="skip">
        To the content
      </a>
      <div className="topbar">
        <ActionIcon aria-label="Menu" aria-expanded={open} onClick={() => setOpen(!open)}>
          <Icon name={open ? "close" : "menu"} />
        </ActionIcon>
        <Brand />
        <ActionIcon className="push" aria-label="Search" onClick={() => setFinding(true)}>
          <Icon name="search" />
        </ActionIcon>
      </div>
      {/* biome-ignore lint/a11y/noStaticElementInteractions: a click beside the menu closes it; the button does, too */}
      {/* biome-ignore lint/a11y/useKeyWithClickEvents: Escape and the button do */}
      {open && <div className="veil" onClick={close} />}
      <Navigation open={open} onGo={close} onFind={() => setFinding(true)} />
      <div>
        <Trouble />
        <main id="content" tabIndex={-1} style={{ outline: "none" }}>
          <BelowHead value={TABS}>
            <Outlet />
          </BelowHead>
        </main>
      </div>
      <Finder open={finding} onClose={() => setFinding(false)} />
      <KeyList open={helping} onClose={() => setHelping(false)} />
    </div>
  );
}
