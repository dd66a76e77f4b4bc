/** Looks for the services of packs and for JVMs on a host, and sets up what was found. */

import { api, must, type Schemas } from "../../api/client";
import { client } from "../../api/queries";
import { acceptSuggestions, suggestions } from "../../api/suggestions";

type Node = Schemas["Node"];
export type FoundJvm = Schemas["FoundJvm"];

/** A pack or a JVM that a host has. */
export interface Service {
  node: Node;
  name: string;
  jvm?: FoundJvm;
  /** Why it can't be read, and what to grant. */
  trouble?: string | null | undefined;
}

const pathOf = ({ name }: Node) => ({ path: { name } });

/** It fails if a script can't run, so that a host that does not answer is not taken for one without services. */
function searched<Answer extends { failure?: string | null }>(answer: Answer): Answer {
  if (answer.failure) {
    throw new Error(answer.failure);
  }
  return answer;
}

export async function findJvms(node: Node, signal: AbortSignal): Promise<FoundJvm[]> {
  return searched(await must(api.POST("/api/v1/nodes/{name}/find-jvms", { params: pathOf(node), signal }))).jvms;
}

/** Contacts no service. */
export async function findServices(node: Node, withJvms: boolean, signal: AbortSignal): Promise<Service[]> {
  const answer = await must(api.POST("/api/v1/nodes/{name}/find-services", { params: pathOf(node), signal }));
  const packs = searched(answer).services.map(({ pack, trouble }) => ({ node, name: pack, trouble }));
  const jvms = withJvms ? await findJvms(node, signal) : [];
  const serviceOf = (jvm: FoundJvm): Service => ({
    node,
    name: jvm.watched_as ?? jvm.name,
    jvm,
    trouble: jvm.is_watchable || jvm.watched_as ? null : jvm.status,
  });
  return [...packs, ...jvms.map(serviceOf)];
}

/** Lets a peer save a JVM by what identifies it. Returns the name of its profile, or fails if nothing can read it. */
export async function watchJvm(node: Node, pid: number): Promise<string> {
  const { profile, notes } = await must(
    api.POST("/api/v1/nodes/{name}/watch-jvm", { params: pathOf(node), body: { pid } }),
  );
  if (!profile) {
    throw new Error(notes.join("; "));
  }
  await Promise.all(["node", "jvm-profile"].map((kind) => client.invalidateQueries({ queryKey: [kind] })));
  return profile;
}

/** The pack is set up by now, so a request that fails is only shown as its trouble. */
function readOnce(node: Node, counter: string): Promise<Service["trouble"]> {
  return must(api.POST("/api/v1/counters/try", { body: { name: counter, node: node.name } })).then(
    ({ failure }) => failure,
    (error: Error) => error.message,
  );
}

/** Sets up packs and JVMs, with their triggers. Returns them with the troubles of their first readings. */
export async function watchServices(cluster: string, services: readonly Service[]): Promise<Service[]> {
  const offers = await client.fetchQuery(suggestions(cluster));
  const isWanted = (id: string) => services.some(({ name, jvm }) => (jvm ? /^jvm(-|$)/.test(id) : id === name));
  await acceptSuggestions(cluster, offers.map(({ id }) => id).filter(isWanted));
  const firstTrouble = ({ node, name, jvm }: Service) => {
    if (jvm) {
      return watchJvm(node, jvm.pid).then(
        () => null,
        (error: Error) => error.message,
      );
    }
    const offer = offers.find(({ id }) => id === name);
    const counter = offer?.counter ?? offer?.documents.find((one) => one["kind"] === "counter")?.["name"];
    return readOnce(node, String(counter ?? name));
  };
  const read: Service[] = [];
  for (const service of services) {
    read.push({ ...service, trouble: await firstTrouble(service) });
  }
  return read;
}
