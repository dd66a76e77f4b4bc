import { BASE_PATH } from "../plane/basePath";

/** What the page and a peer say to each other about a terminal on a host. Its bytes are sent in binary frames, the rest as JSON. */

export interface Size {
  columns: number;
  rows: number;
}

/** Why a terminal has ended. */
export type End = { exit_code: number } | { reason: string };

/** The address of a new terminal at the peer that serves `page`. */
export function shellUrl(page: string, node: string, { columns, rows }: Size): string {
  const url = new URL(`${BASE_PATH}/api/v1/nodes/${encodeURIComponent(node)}/terminal`, page);
  url.search = String(new URLSearchParams({ columns: String(columns), rows: String(rows) }));
  url.protocol = url.protocol.replace("http", "ws");
  return url.href;
}

/** The end that a text frame reports; `null` if it reports something else. */
export function endIn(frame: string): End | null {
  return (JSON.parse(frame) as { end?: End }).end ?? null;
}

export function endText(end: End): string {
  if ("reason" in end) {
    return end.reason;
  }
  return end.exit_code === 0 ? "The shell has ended." : `The shell has ended with exit code ${end.exit_code}.`;
}

/** Input is sent in frames of at most this many bytes. */
const FRAME_MAX = 16 << 10;

/** Input as frames: a person may paste a whole file. */
export function framesOf(input: Uint8Array<ArrayBuffer>): Uint8Array<ArrayBuffer>[] {
  return Array.from({ length: Math.ceil(input.length / FRAME_MAX) }, (_, at) =>
    input.subarray(at * FRAME_MAX, (at + 1) * FRAME_MAX),
  );
}

/** As long as this many bytes wait to be drawn, further ones are kept back. */
const WAITING_MAX = 4 << 20;
/** Of what is kept back, this many of the last bytes are shown at least. */
const LAST_BYTES = 64 << 10;

/**
 * Passes output to a screen. A browser can't slow down what it receives. If output comes much faster than it is drawn, its middle is
 * left out, and `missed` is told how much.
 */
export class Inflow {
  #waiting = 0;
  #missed = 0;
  /** What was kept back. */
  #last: Uint8Array[] = [];
  #lastBytes = 0;
  readonly #write: (bytes: Uint8Array, drawn: () => void) => void;
  readonly #tell: (missed: number) => void;

  constructor(write: (bytes: Uint8Array, drawn: () => void) => void, missed: (bytes: number) => void) {
    this.#write = write;
    this.#tell = missed;
  }

  push(bytes: Uint8Array): void {
    if (this.#last.length === 0 && this.#waiting < WAITING_MAX) {
      this.#draw(bytes);
      return;
    }
    this.#last.push(bytes);
    this.#lastBytes += bytes.length;
    for (let first = this.#last[0]; first && this.#lastBytes - first.length >= LAST_BYTES; first = this.#last[0]) {
      this.#last.shift();
      this.#lastBytes -= first.length;
      this.#missed += first.length;
    }
  }

  #draw(bytes: Uint8Array): void {
    this.#waiting += bytes.length;
    this.#write(bytes, () => {
      this.#waiting -= bytes.length;
      if (this.#waiting === 0) {
        this.#catchUp();
      }
    });
  }

  #catchUp(): void {
    if (this.#missed > 0) {
      this.#tell(this.#missed);
    }
    const last = this.#last;
    this.#missed = 0;
    this.#last = [];
    this.#lastBytes = 0;
    for (const bytes of last) {
      this.#draw(bytes);
    }
  }
}
