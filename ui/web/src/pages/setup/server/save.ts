import { api, must, type Schemas, send } from "../../../api/client";
import { client, objects } from "../../../api/queries";
import { takeName } from "../../../lib/setup/plan";
import { entryOf, readerOf, type ServerForm } from "../../../lib/setup/server";

/** Stores a password as a new secret, so that no other server's password is replaced. Returns its name. */
async function storePassword({ pack, server, password }: ServerForm, cluster: string): Promise<string> {
  const secrets = await client.fetchQuery({ ...objects("secret"), staleTime: 0 });
  const name = takeName(`${pack}-${server.trim()}`, new Set(secrets.map((secret) => secret.name)));
  // With this label, the admins of the cluster may use the secret.
  await send("POST", "/api/v1/secrets", { name, value: password, labels: { cluster } });
  return name;
}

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
  const secret = await storePassword(form, cluster);
  return add({ password: { secret } }).catch(async (error) => {
    // If only the answer was lost, the entry uses the secret, and the API refuses to delete it.
    await send("DELETE", `/api/v1/secrets/${secret}`).catch(() => {});
    throw error;
  });
}

export type SavedServer = Awaited<ReturnType<typeof saveServer>>;
