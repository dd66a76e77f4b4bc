import { useQuery } from "@tanstack/react-query";
import { api, must } from "../../api/client";
import { objects } from "../../api/queries";
import { CopyBlock } from "../../components/CopyBlock";
import { Loaded } from "../../components/parts";
import { authorizeCommand, MADE_KEY_SECRET, secretName } from "../../lib/setup/key";
import type { Row } from "./adding";

/** The peer makes the key at the first request, and returns the same public key at each later one. */
export function requestMadeKey() {
  return must(api.POST("/api/v1/secrets/{name}/ssh-key", { params: { path: { name: MADE_KEY_SECRET } } }));
}

/** Shows the line that authorises the peer's key again, if a host that uses this key could not be added. */
export function AuthorizeKey({ failed }: { failed: readonly Row[] }) {
  const profiles = useQuery(objects("ssh-profile")).data ?? [];
  const secrets = new Map(profiles.map(({ name, key }) => [name, secretName(key)]));
  const isNeeded = failed.some(({ node }) => secrets.get(String(node.ssh_profile)) === MADE_KEY_SECRET);
  const key = useQuery({ queryKey: ["made-key"], queryFn: requestMadeKey, enabled: isNeeded, gcTime: 0 });
  return (
    isNeeded && (
      <section className="card pad stack" aria-label="The line that authorises the key">
        <strong>If a host refuses the key, run this line on it, as the user that rscaler logs in as</strong>
        <Loaded query={key}>{({ public_key }) => <CopyBlock text={authorizeCommand(public_key)} />}</Loaded>
      </section>
    )
  );
}
