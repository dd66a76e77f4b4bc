/** Reads what `find_jvms.sh` has printed. The JVMs are named and read as by `rscaler hosts add --jvms`. */

import type { Profile } from "./jvm";

export interface FoundJvm {
  name: string;
  /** Its port for JMX or Jolokia, even if that wants a log-in. */
  port: number | null;
  /** The fields of the profiles that may read it, the best first. There are none if nothing tells it from the others. */
  ways: Omit<Profile, "name">[];
}

const VERSION = /(?<=[-_])\d.*(?=\.[jw]ar$)/;

function nameOf(main: string): string {
  const known = /^org\.apache\.(catalina|zookeeper)\./.exec(main)?.[1]?.replace("catalina", "tomcat");
  const stem = /\.[jw]ar$/.test(main) ? main.replace(VERSION, "").slice(0, -4) : main.replace(/.*\./, "");
  return (
    known ??
    stem
      .toLowerCase()
      .match(/[a-z0-9]+/g)
      ?.join("-")
      .slice(0, 40) ??
    "java"
  );
}

export function foundJvms(output: string): FoundJvm[] {
  const jvms = [...output.matchAll(/^\d+ (\S+) (\d+) \S+ (\d) (\S+) (.+)$/gm)].map(
    ([, protocol, port, guarded, unit = "", main = ""]) => ({
      protocol,
      port: Number(port) || null,
      isGuarded: guarded === "1",
      main,
      // Without its version, the profile outlasts an upgrade. The unit comes last, because it may be that of cron or sshd.
      processes: [main.replace(VERSION, "*"), main, unit].filter((one) => one !== "-"),
    }),
  );
  return jvms.map(({ protocol, port, isGuarded, main, processes }) => {
    const process = processes.find((one) => jvms.filter((other) => other.processes.includes(one)).length === 1);
    const direct = protocol === "jolokia" ? "jolokia" : "rmi";
    const transports = port && !isGuarded ? ([`${direct}-over-ssh`, direct] as const) : [];
    const ways: FoundJvm["ways"] = transports.map((transport) => ({ transport, port }));
    return { name: nameOf(main), port, ways: process ? [...ways, { transport: "hsperfdata", process }] : ways };
  });
}
