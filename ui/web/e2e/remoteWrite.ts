/** Stores series with past samples, as an agent does. */

import { expect, peer, plan } from "./fixture";

export interface Series {
  labels: Record<string, string>;
  /** Times in ms. `null` is the marker that ends a series. */
  samples: [number, number | null][];
}

const STALE_BITS = 0x7ff0000000000002n;

function varint(value: number): Buffer {
  const bytes = [];
  for (let rest = value; ; rest = Math.floor(rest / 128)) {
    if (rest < 128) {
      return Buffer.from([...bytes, rest]);
    }
    bytes.push(128 + (rest % 128));
  }
}

/** A field of protocol buffers that has a length. */
function field(number: number, ...parts: Buffer[]): Buffer {
  const content = Buffer.concat(parts);
  return Buffer.concat([varint(8 * number + 2), varint(content.length), content]);
}

function sample([at, value]: Series["samples"][number]): Buffer {
  const double = Buffer.alloc(8);
  if (value === null) {
    double.writeBigUInt64LE(STALE_BITS);
  } else {
    double.writeDoubleLE(value);
  }
  return field(2, Buffer.from([0x09]), double, Buffer.from([0x10]), varint(at));
}

/** Snappy's format, with all bytes in one literal. */
function snappy(bytes: Buffer): Buffer {
  const length = Buffer.alloc(4);
  length.writeUInt32LE(bytes.length - 1);
  return Buffer.concat([varint(bytes.length), Buffer.from([63 << 2]), length, bytes]);
}

export async function remoteWrite(all: Series[]): Promise<void> {
  const label = ([name, value]: [string, string]) =>
    field(1, field(1, Buffer.from(name)), field(2, Buffer.from(value)));
  const encoded = all.map((one) => field(1, ...Object.entries(one.labels).map(label), ...one.samples.map(sample)));
  const answer = await fetch(`${peer(0)}/prometheus/api/v1/write`, {
    method: "POST",
    headers: { authorization: `Bearer ${plan.token}`, "content-encoding": "snappy" },
    body: new Uint8Array(snappy(Buffer.concat(encoded))),
  });
  expect(answer.ok, await answer.text()).toBe(true);
}
