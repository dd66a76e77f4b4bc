import { Button } from "@mantine/core";
import { FitAddon } from "@xterm/addon-fit";
import type { Terminal } from "@xterm/xterm";
import { useEffect, useRef, useState } from "react";
import { useParams } from "react-router";
import { useMay } from "../../api/rights";
import { Unsaved } from "../../components/editor/Unsaved";
import { Empty, Head, Words } from "../../components/parts";
import { openScreen } from "./screen";
import { startShell } from "./shell";
import "./TerminalPage.css";

/** A shell on a host, as large as the window. */
export function TerminalPage() {
  const { name = "" } = useParams();
  const mayOpen = useMay("terminals", { node: name });
  return (
    <>
      <Head
        title="Terminal"
        crumbs={[
          { to: "/", text: "Fleet" },
          { to: `/hosts/${encodeURIComponent(name)}`, text: name },
        ]}
        actions={
          mayOpen && (
            <span className="quiet small">This terminal is recorded. Operators can replay its whole output.</span>
          )
        }
      />
      {mayOpen ? (
        <Shell key={name} node={name} />
      ) : (
        <Empty title="You do not have the right to open terminals on this host." />
      )}
    </>
  );
}

function Shell({ node }: { node: string }) {
  const place = useRef<HTMLDivElement>(null);
  const [screen, setScreen] = useState<Terminal | null>(null);
  const [isUsed, setUsed] = useState(false);
  const [end, setEnd] = useState<string | null>(null);
  useEffect(() => (place.current ? keepScreen(place.current, setScreen) : undefined), []);
  useEffect(() => {
    if (screen && end === null) {
      screen.focus();
      return startShell(screen, node, setEnd);
    }
  }, [screen, node, end]);
  useEffect(() => {
    const typing = screen?.onData(() => setUsed(true));
    return () => typing?.dispose();
  }, [screen]);
  const openAgain = () => {
    screen?.reset();
    setUsed(false);
    setEnd(null);
  };
  return (
    <>
      {/* biome-ignore lint/a11y/noStaticElementInteractions: the terminal in it takes the keys, and no key of the page does */}
      <div className="screen" ref={place} onKeyDown={(event) => event.stopPropagation()} />
      <div className="row" role="status">
        {end !== null && (
          <>
            <span>
              <Words text={end} />
            </span>
            <Button onClick={openAgain}>Open again</Button>
          </>
        )}
      </div>
      <Unsaved
        dirty={isUsed && end === null}
        onStay={() => screen?.focus()}
        words={{
          title: "Close the terminal?",
          text: `The shell on ${node} ends if you leave this page, and so do the programs that run in it.`,
          verb: "Close it",
          stay: "Stay here",
        }}
      />
    </>
  );
}

/** Opens a screen that is always as large as its place. Returns a function that removes it. */
function keepScreen(place: HTMLElement, opened: (screen: Terminal) => void): () => void {
  const fit = new FitAddon();
  const resizing = new ResizeObserver(() => fit.fit());
  let screen: Terminal | null = null;
  let isGone = false;
  void openScreen(place, { cursorBlink: true, scrollback: 10_000 }).then((made) => {
    screen = made;
    if (isGone) {
      made.dispose();
      return;
    }
    made.loadAddon(fit);
    // With a selection, Ctrl+C copies it and does not end the program.
    made.attachCustomKeyEventHandler((event) => !(event.ctrlKey && event.key === "c" && made.hasSelection()));
    place.addEventListener("copy", () => setTimeout(() => made.clearSelection()));
    fit.fit();
    resizing.observe(place);
    opened(made);
  });
  return () => {
    isGone = true;
    resizing.disconnect();
    screen?.dispose();
  };
}
