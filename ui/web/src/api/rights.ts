import { useQuery } from "@tanstack/react-query";
import { useRef } from "react";
import { allows, type Grant, isForJobs, isLimited, placesOfRun, type Right, type Where } from "../lib/plane/rights";
import { objects, run } from "./queries";
import { useSession } from "./session";

function byName<T extends { name: string }>(list: T[]): Map<string, T> {
  return new Map(list.map((one) => [one.name, one]));
}

const NONE = new Map<string, never>();

/** Like `useMay`, for a list of things in different places. */
export function useRights(): (right: Right, where?: Where) => boolean {
  const now = useSession();
  // A form that waits for a new log-in keeps its rights. Without them it would close, and lose its input.
  const last = useRef<Grant[]>([]);
  const grants = now.phase === "in" ? now.session.grants : last.current;
  last.current = grants;
  const enabled = grants.some(isLimited);
  const clusters = useQuery({ ...objects("cluster"), select: byName, enabled }).data ?? NONE;
  const nodes = useQuery({ ...objects("node"), select: byName, enabled }).data ?? NONE;
  return (right, where = "everywhere") => allows(grants, right, where, { clusters, nodes });
}

/** Whether the person who is logged in has this right there. The page does not offer what they may not do. */
export function useMay(right: Right, where: Where = "everywhere"): boolean {
  return useRights()(right, where);
}

/** Whether all grants of the person are for jobs. The API then refuses the settings, and the state of the control plane. */
export function useHasOnlyJobs(): boolean {
  const now = useSession();
  return now.phase === "in" && now.session.grants.length > 0 && now.session.grants.every(isForJobs);
}

/** Whether the person may cancel a task, answer it and read its files. Only its run knows to which job it belongs. */
export function useMayOperate(task: { run: number; node?: string | null }): boolean {
  const now = useSession();
  const enabled = now.phase === "in" && now.session.grants.some(isForJobs);
  const job = useQuery({ ...run(task.run), enabled }).data?.job;
  return useMay("operator", placesOfRun({ node: task.node, job }));
}
