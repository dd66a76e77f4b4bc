import { queryOptions } from "@tanstack/react-query";
import { type Schemas, send } from "./client";
import { client } from "./queries";

/** The counters, triggers and packs that most clusters want. */
export function suggestions(cluster: string) {
  return queryOptions({
    queryKey: ["suggestions", cluster],
    queryFn: () => read(cluster),
    staleTime: 0,
  });
}

async function read(cluster: string) {
  const path = `/api/v1/suggestions?${new URLSearchParams(cluster ? { cluster, packs: "true" } : {})}`;
  return (await send<{ items: Schemas["Suggestion"][] }>("GET", path)).items;
}

/** Creates what these suggestions lack. They are read anew, so that nothing is replaced that was made since they were shown. */
export async function acceptSuggestions(cluster: string, ids: readonly string[], notify?: string[]): Promise<void> {
  const wanted = (await read(cluster)).filter(({ id, present }) => ids.includes(id) && !present);
  const documents = new Map<string, object>();
  const hostDown = wanted.find(({ id }) => id === "host-down")?.documents[0]?.["name"];
  for (const one of wanted.flatMap((suggestion) => suggestion.documents as Record<string, unknown>[])) {
    // A host that is down then sends one message.
    const more = {
      ...(notify && { notify }),
      ...(hostDown && hostDown !== one["name"] ? { depends_on: [hostDown] } : {}),
    };
    documents.set(`${one["kind"]}/${one["name"]}`, one["kind"] === "trigger" ? { ...one, ...more } : one);
  }
  if (documents.size > 0) {
    await send("POST", "/api/v1/apply", [...documents.values()]);
  }
  await Promise.all(
    ["suggestions", "counter", "trigger", "dashboard"].map((kind) => client.invalidateQueries({ queryKey: [kind] })),
  );
}
