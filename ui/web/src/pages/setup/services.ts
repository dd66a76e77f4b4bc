/** Looks for the services of packs and for JVMs on a host, and sets up what was found. */

import { api, must, type Once, type Schemas } from "../../api/client";
import { client, objects } from "../../api/queries";
import { acceptSuggestions, suggestions } from "../../api/suggestions";
import { testJvm } from "../../components/hosts/connection";
import FIND_JVMS from "../../lib/setup/findJvms.sh?raw";
import { knownAs, nameOfProcess, type Profile, planJvms, processProfile } from "../../lib/setup/jvm";
import { carryOut } from "./jvm/Save";

type Node = Schemas["Node"];

/** A pack by its id, or a JVM by its process. */
export interface Service {
  node: Node;
  name: string;
  /** Only a JVM has it. */
  profile?: Profile;
  /** Why it can't be read, and what to grant. */
  trouble?: string | null | undefined;
}

const freshProfiles = () => client.fetchQuery({ ...objects("jvm-profile"), staleTime: 0 });

/** It fails if a script can't run, so that a host that does not answer is not taken for one without services. */
export async function findServices(node: Node, withJvms: boolean, signal: AbortSignal): Promise<Service[]> {
  const trial = async (asked: Schemas["TryCounter"]) => {
    const result = await must(api.POST("/api/v1/counters/try", { body: { ...asked, node: node.name }, signal }));
    if (result.failure && !result.output) {
      throw new Error(result.failure);
    }
    return result;
  };
  const found: Service[] = [];
  for (const { id, pack, counter: name, documents } of await client.ensureQueryData(suggestions(node.cluster))) {
    const counter = documents.find((one) => one["kind"] === "counter");
    const result = pack && (await trial(name ? { name } : { counter }));
    if (result && !result.absent) {
      found.push({ node, name: id, trouble: result.failure });
    }
  }
  const profiles = withJvms ? await freshProfiles() : [];
  // A JVM that is read at its port could be added a second time.
  if (withJvms && profiles.every(({ name, process }) => process || !node.jvms?.includes(name))) {
    const counter = { name: "find-jvms", type: "ssh", parse: "metrics", script: FIND_JVMS, clusters: [node.cluster] };
    const { output } = await trial({ counter });
    for (const [, name = ""] of output?.stdout.matchAll(/^# JVM (.+)$/gm) ?? []) {
      const profile = processProfile(name, profiles);
      if (knownAs(node, profile, profiles)) {
        continue;
      }
      const { ok, detail } = await testJvm(node.name, profile, signal);
      found.push({ node, name, profile, trouble: ok ? null : detail });
    }
  }
  return found;
}

/** Sets up packs and JVMs, with their triggers. */
export async function watchServices(cluster: string, services: readonly Service[], once: Once): Promise<void> {
  const jvms = services.flatMap(({ node, name, profile }) => (profile ? { node, name, profile } : []));
  for (const process of new Set(jvms.map(({ name }) => name))) {
    const same = jvms.filter(({ name }) => name === process);
    await carryOut(planJvms(same, nameOfProcess(process), await freshProfiles()), once);
  }
  const offers = await client.fetchQuery(suggestions(cluster));
  const isWanted = (id: string) =>
    id.startsWith("jvm-") ? jvms.length > 0 : services.some(({ name, profile }) => !profile && name === id);
  await acceptSuggestions(cluster, offers.map(({ id }) => id).filter(isWanted));
}
