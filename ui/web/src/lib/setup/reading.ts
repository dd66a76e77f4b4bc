import { HOSTS_MAX, type Listed, Unreadable } from "./address";

/** What was read from a pasted text. */
export interface Reading {
  hosts: Listed[];
  /** What was left out, each with its place and the reason. */
  leftOut: string[];
}

/** A reason to use nothing of a text. */
export class Refused extends Error {}

export function checkCount(hosts: number): void {
  if (hosts > HOSTS_MAX) {
    throw new Refused(`The page adds at most ${HOSTS_MAX} hosts at once`);
  }
}

/** Reads one part of a text. If it is unreadable, the reading says so and goes on. */
export function attempt(reading: Reading, place: string, read: () => void): void {
  try {
    read();
  } catch (error) {
    if (!(error instanceof Unreadable)) {
      throw error;
    }
    reading.leftOut.push(`${place}: ${error.message}`);
  }
}

/** The lines that are neither empty nor comments. */
export function linesOf(text: string): { place: string; line: string }[] {
  return text
    .split(/\r\n?|\n/)
    .map((line, at) => ({ place: `Line ${at + 1}`, line: line.trim() }))
    .filter(({ line }) => /^[^#;]/.test(line));
}

export function withoutComment(line: string): string {
  return line.replace(/\s#.*/, "").trim();
}
