/** Looks for the services of packs and for JVMs on a host, and sets up what was found. */

import FIND_JVMS from "../../../../../src/cli/fleet/add_nodes/find_jvms.sh?raw";
import { api, must, type Once, type Schemas } from "../../api/client";
import { client, objects } from "../../api/queries";
import { acceptSuggestions, suggestions } from "../../api/suggestions";
import { testJvm } from "../../components/hosts/connection";
import { type FoundJvm, foundJvms } from "../../lib/setup/foundJvms";
import { knownAs, nameForTest, type Profile, planJvms } from "../../lib/setup/jvm";
import { carryOut } from "./jvm/Save";

type Node = Schemas["Node"];

/** A pack or a JVM that a host has. */
export interface Service {
  node: Node;
  name: string;
  isJvm?: boolean;
  /** What has read a JVM that is not watched yet. */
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
  for (const { id, pack, counter: name, documents } of await client.fetchQuery(suggestions(node.cluster))) {
    const counter = documents.find((one) => one["kind"] === "counter");
    const result = pack && (await trial(name ? { name } : { counter }));
    if (result && !result.absent) {
      found.push({ node, name: id, trouble: result.failure });
    }
  }
  if (withJvms) {
    const counter = { name: "find-jvms", type: "ssh", script: FIND_JVMS, timeout: "10s", clusters: [node.cluster] };
    const { output } = await trial({ counter });
    for (const jvm of foundJvms(output?.stdout ?? "")) {
      found.push({ node, name: jvm.name, isJvm: true, ...(await tryJvm(node, jvm, signal)) });
    }
  }
  return found;
}

async function tryJvm(node: Node, { port, ways }: FoundJvm, signal: AbortSignal): Promise<Partial<Service>> {
  const profiles = await freshProfiles();
  const name = nameForTest(profiles);
  const known = [...ways, ...(port ? [{ port }] : [])]
    .map((way) => knownAs(node, { ...way, name }, profiles))
    .find(Boolean);
  if (known) {
    return { name: known };
  }
  let trouble = "nothing tells it from the other JVMs. Choose Add a JVM, and name one of its arguments";
  for (const way of ways) {
    const profile = { ...way, name };
    const { ok, detail } = await testJvm(node.name, profile, signal);
    if (ok) {
      return { profile };
    }
    trouble = detail;
  }
  return { trouble };
}

/** Sets up packs and JVMs, with their triggers. */
export async function watchServices(cluster: string, services: readonly Service[], once: Once): Promise<void> {
  for (const { node, name, profile } of services) {
    if (profile) {
      await carryOut(planJvms([{ node, profile }], name, await freshProfiles()), once);
    }
  }
  const offers = await client.fetchQuery(suggestions(cluster));
  const isWanted = (id: string) => services.some(({ name, isJvm }) => (isJvm ? id.startsWith("jvm-") : id === name));
  await acceptSuggestions(cluster, offers.map(({ id }) => id).filter(isWanted));
}
