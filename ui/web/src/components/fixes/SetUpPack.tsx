import { Button } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import { type Schemas, send } from "../../api/client";
import { client, objects } from "../../api/queries";
import { suggestions } from "../../api/suggestions";
import type { Trouble } from "../../lib/incidents/troubles";
import { useFix } from "./useFix";

/** Sets up the pack of a named server that no counter reads. If all packs are there, the server's entry itself is wrong. */
export default function SetUpPack({ trouble }: { trouble: Trouble }) {
  const cluster = trouble.cluster ?? "";
  const name = encodeURIComponent(cluster);
  const offers = useQuery(suggestions(cluster));
  const entries = useQuery(objects("cluster")).data?.find((one) => one.name === cluster)?.services ?? [];
  const isPresent = new Map(offers.data?.map(({ id, present }) => [id, present]));
  const unread = entries.find(({ pack, ignore }) => !ignore && isPresent.get(pack) === false);
  const fix = useFix(async (entry: Schemas["NamedServer"]) => {
    // Adding the entry again changes nothing in it, and sets up its pack.
    await send("POST", `/api/v1/clusters/${name}/services`, entry);
    await client.invalidateQueries(suggestions(cluster));
    return `The pack ${entry.pack} is set up.`;
  });
  return unread ? (
    <Button loading={fix.isPending} onClick={() => fix.mutate(unread)}>
      Set up {unread.pack}
    </Button>
  ) : (
    <Button component={Link} to={`/admin/clusters/${name}`} loading={offers.isPending}>
      Edit the cluster
    </Button>
  );
}
