import { Button } from "@mantine/core";
import { useRef } from "react";
import { say } from "../app/toast";

/** Lines for a shell, with a button that copies them. */
export function CopyBlock({ text }: { text: string }) {
  const block = useRef<HTMLPreElement>(null);
  // Browsers offer `navigator.clipboard` only to pages that are served over TLS.
  const copy = () => {
    getSelection()?.selectAllChildren(block.current as HTMLElement);
    say(document.execCommand("copy") ? "Copied." : "The text is selected. Copy it with the keyboard.");
  };
  return (
    <>
      <pre className="block" tabIndex={0} ref={block}>
        {text}
      </pre>
      <div>
        <Button onClick={copy}>Copy</Button>
      </div>
    </>
  );
}
