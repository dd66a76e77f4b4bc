import { scalingPath } from "../navigation/paths";
import { type Tone, toneOf } from "../tone";
import type { Host } from "./nodes";
import { isChanging, type Machine, replacedText, stageText, wasNeverMade } from "./scaling";

/** A host as a small square. */
export interface Square {
  name: string;
  to: string;
  tone: Tone;
  /** What the square stands for, in words. */
  text: string;
  /** New hosts are outlined, and those that are out of service or being removed are faded. */
  look: "there" | "coming" | "leaving";
}

/** A square for each host of a cluster, also for those that are being made and have no configuration yet. */
export function squaresOf(cluster: string, hosts: readonly Host[], machines: readonly Machine[]): Square[] {
  const known = new Map(machines.map((machine) => [machine.node, machine]));
  const there = hosts.map<Square>(({ node: { name }, stand, health: { states, why } }) => {
    const machine = known.get(name);
    if (machine && isChanging(machine)) {
      return squareOf(cluster, machine);
    }
    const replaced = machine && replacedText(machine);
    const absences = stand?.out_of_service?.map(({ detail }) => `out of service: ${detail}`) ?? [];
    const text = [`${name}: ${why}`, ...absences, replaced].filter(Boolean).join("; ");
    const look = absences.length > 0 ? "leaving" : "there";
    return { name, to: `/hosts/${encodeURIComponent(name)}`, tone: toneOf(states[0] ?? ""), text, look };
  });
  const names = new Set(there.map(({ name }) => name));
  const others = machines.filter(
    (machine) => isChanging(machine) && !wasNeverMade(machine) && !names.has(machine.node),
  );
  return [...there, ...others.map((machine) => squareOf(cluster, machine))];
}

function squareOf(cluster: string, machine: Machine): Square {
  const isLeaving = machine.stage === "leaving";
  return {
    name: machine.node,
    to: scalingPath(cluster),
    tone: isLeaving ? "idle" : "busy",
    text: `${machine.node}: ${stageText(machine)}`,
    look: isLeaving ? "leaving" : "coming",
  };
}
