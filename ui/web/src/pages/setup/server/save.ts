import { api, must, type Schemas, send } from "../../../api/client";
import { fresh } from "../../../api/queries";
import { takeName } from "../../../lib/setup/plan";
import {
  entryOf,
  findEntry,
  readerOf,
  replaceableSecret,
  SECRET_DESCRIPTION,
  type ServerForm,
} from "../../../lib/setup/server";

/** Saves a server, and sets up its pack. */
export async function saveServer(form: ServerForm, nodes: readonly Schemas["Node"][]) {
  const { cluster, node } = readerOf(form.place, nodes);
  const add = async (login: Pick<Schemas["NamedServer"], "password">) => {
    const body = { ...entryOf(form), node, ...login };
    const added = await must(
      api.POST("/api/v1/clusters/{name}/services", { params: { path: { name: cluster } }, body }),
    );
    return { ...added, pack: form.pack, cluster, node };
  };
  if (!form.password) {
    return add({});
  }
  const [clusters, secrets] = await Promise.all([fresh("cluster"), fresh("secret")]);
  const entries = clusters.find(({ name }) => name === cluster)?.services ?? [];
  const replaced = replaceableSecret(findEntry(entries, { ...entryOf(form), node }), clusters, secrets);
  if (replaced) {
    // The entry is saved first, so that the new password is never sent without a TLS option that comes with it.
    const added = await add({});
    const { updated } = await send<Schemas["Secret"]>("PATCH", `/api/v1/secrets/${replaced}`, { value: form.password });
    return { ...added, changed_at: updated };
  }
  const secret = takeName(`${form.pack}-${form.server.trim()}`, new Set(secrets.map(({ name }) => name)));
  // With this label, the admins of the cluster may use the secret.
  const labels = { cluster };
  await send("POST", "/api/v1/secrets", {
    name: secret,
    description: SECRET_DESCRIPTION,
    value: form.password,
    labels,
  });
  return add({ password: { secret } }).catch(async (error) => {
    // If only the answer was lost, the entry uses the secret, and the API refuses to delete it.
    await send("DELETE", `/api/v1/secrets/${secret}`).catch(() => {});
    throw error;
  });
}

export type SavedServer = Awaited<ReturnType<typeof saveServer>>;
