import type { Terminal } from "@xterm/xterm";
import { ApiError, send } from "../../api/client";
import { bytesText } from "../../lib/graphs/value";
import { endIn, endText, framesOf, Inflow, shellUrl } from "../../lib/output/shell";
import { problemText } from "../../lib/plane/problem";

/** Why a peer refused a terminal. Browsers don't tell pages the answer to a refused web socket, so the peer is asked once more. */
async function refusal(url: string): Promise<string> {
  const { pathname, search } = new URL(url);
  const error = await send("GET", pathname + search).catch((error: unknown) => error);
  // 400 and 426 are about this second request, which is not for a web socket.
  const hasReason = error instanceof ApiError && ![400, 426].includes(error.status);
  return hasReason ? problemText(error) : "The peer did not open a terminal.";
}

/**
 * Starts a shell on a host and connects it with a screen. `ended` is told why it has ended, unless it is ended here by the returned
 * function.
 */
export function startShell(screen: Terminal, node: string, ended: (why: string) => void): () => void {
  const url = shellUrl(location.href, node, { columns: screen.cols, rows: screen.rows });
  const socket = new WebSocket(url);
  socket.binaryType = "arraybuffer";
  let wasOpen = false;
  let why: string | null = null;
  const type = (bytes: Uint8Array<ArrayBuffer>) => {
    if (socket.readyState === WebSocket.OPEN) {
      for (const frame of framesOf(bytes)) {
        socket.send(frame);
      }
    }
  };
  const resize = () => {
    if (socket.readyState === WebSocket.OPEN) {
      socket.send(JSON.stringify({ resize: { columns: screen.cols, rows: screen.rows } }));
    }
  };
  const inflow = new Inflow(
    (bytes, drawn) => screen.write(bytes, drawn),
    (missed) => screen.write(`\x1b[0m\r\n[${bytesText(missed)} came faster than they could be shown]\r\n`),
  );
  const listeners = [
    screen.onData((text) => type(new TextEncoder().encode(text))),
    // Reports of the mouse that are not valid UTF-8.
    screen.onBinary((text) => type(Uint8Array.from(text, (char) => char.charCodeAt(0)))),
    screen.onResize(resize),
  ];
  const stop = () => {
    for (const listener of listeners) {
      listener.dispose();
    }
    socket.onclose = null;
    socket.onmessage = null;
    socket.close();
  };
  socket.onopen = () => {
    wasOpen = true;
    // The window may have changed since the request.
    resize();
  };
  socket.onmessage = ({ data }: MessageEvent<ArrayBuffer | string>) => {
    if (typeof data !== "string") {
      inflow.push(new Uint8Array(data));
      return;
    }
    const end = endIn(data);
    why = end ? endText(end) : why;
  };
  socket.onclose = async () => {
    stop();
    ended(
      why ??
        (wasOpen ? "The connection to the peer is lost. What ran in the shell may have ended." : await refusal(url)),
    );
  };
  return stop;
}
