/** Looks for the services of packs and for JVMs on a host, and sets up what was found. */

import FIND_JVMS from "../../../../../src/cli/fleet/add_nodes/find_jvms.sh?raw";
import { api, must, type Once, type Schemas } from "../../api/client";
import { client, objects } from "../../api/queries";
import { acceptSuggestions, suggestions } from "../../api/suggestions";
import { testJvm } from "../../components/hosts/connection";
import { type FoundJvm, foundJvms } from "../../lib/setup/foundJvms";
import { knownAs, nameForTest, planJvms } from "../../lib/setup/jvm";
import { carryOut } from "./jvm/Save";

type Node = Schemas["Node"];

/** A pack or a JVM that a host has. */
export interface Service {
  node: Node;
  name: string;
  isJvm?: boolean;
  /** The fields of the profiles that may read a JVM that is not watched yet. */
  ways?: FoundJvm["ways"];
  /** Why it can't be read, and what to grant. */
  trouble?: string | null | undefined;
}

const freshProfiles = () => client.fetchQuery({ ...objects("jvm-profile"), staleTime: 0 });

/**
 * Contacts no service. It fails if a script can't run, so that a host that does not answer is not taken for one
 * without services.
 */
export async function findServices(node: Node, withJvms: boolean, signal: AbortSignal): Promise<Service[]> {
  const params = { path: { name: node.name } };
  const { services, failure } = await must(api.POST("/api/v1/nodes/{name}/find-services", { params, signal }));
  if (failure) {
    throw new Error(failure);
  }
  const jvms = withJvms ? await findJvms(node, signal) : [];
  return [...services.map(({ pack, trouble }) => ({ node, name: pack, trouble })), ...jvms];
}

async function findJvms(node: Node, signal: AbortSignal): Promise<Service[]> {
  const counter = { name: "find-jvms", type: "ssh", script: FIND_JVMS, timeout: "10s", clusters: [node.cluster] };
  const body = { counter, node: node.name };
  const { output, failure } = await must(api.POST("/api/v1/counters/try", { body, signal }));
  if (failure && !output) {
    throw new Error(failure);
  }
  const profiles = await freshProfiles();
  return foundJvms(output?.stdout ?? "").map(({ name, port, ways }) => {
    const known = [...ways, ...(port ? [{ port }] : [])]
      .map((way) => knownAs(node, { ...way, name: nameForTest(profiles) }, profiles))
      .find(Boolean);
    if (known) {
      return { node, name: known, isJvm: true };
    }
    const trouble = "nothing distinguishes it from the other JVMs. Choose Add a JVM, and name one of its arguments";
    return { node, name, isJvm: true, ...(ways.length > 0 ? { ways } : { trouble }) };
  });
}

/** Adds a JVM with the first profile that reads it. Returns why none does. */
async function watchJvm({ node, name, ways = [] }: Service, once: Once): Promise<Service["trouble"]> {
  const profiles = await freshProfiles();
  let trouble: Service["trouble"];
  for (const way of ways) {
    const profile = { ...way, name: nameForTest(profiles) };
    const { ok, detail } = await testJvm(node.name, profile);
    if (ok) {
      await carryOut(planJvms([{ node, profile }], name, profiles), once);
      return undefined;
    }
    trouble = detail;
  }
  return trouble;
}

/** The pack is set up by now, so a request that fails is only shown as its trouble. */
function readOnce(node: Node, counter: string): Promise<Service["trouble"]> {
  return must(api.POST("/api/v1/counters/try", { body: { name: counter, node: node.name } })).then(
    ({ failure }) => failure,
    (error: Error) => error.message,
  );
}

/** Sets up packs and JVMs, with their triggers. Returns them with the troubles of their first readings. */
export async function watchServices(cluster: string, services: readonly Service[], once: Once): Promise<Service[]> {
  const read: Service[] = [];
  for (const jvm of services.filter(({ isJvm }) => isJvm)) {
    read.push({ ...jvm, trouble: await watchJvm(jvm, once) });
  }
  const offers = await client.fetchQuery(suggestions(cluster));
  const isWanted = (id: string) => services.some(({ name, isJvm }) => (isJvm ? id.startsWith("jvm-") : id === name));
  await acceptSuggestions(cluster, offers.map(({ id }) => id).filter(isWanted));
  for (const pack of services.filter(({ isJvm }) => !isJvm)) {
    const offer = offers.find(({ id }) => id === pack.name);
    const counter = offer?.counter ?? offer?.documents.find((one) => one["kind"] === "counter")?.["name"];
    read.push({ ...pack, trouble: await readOnce(pack.node, String(counter ?? pack.name)) });
  }
  return read;
}
