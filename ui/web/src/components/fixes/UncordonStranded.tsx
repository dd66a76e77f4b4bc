import { Button } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { uncordon } from "../../api/cordons";
import { client, nodeStates, objects } from "../../api/queries";
import type { Trouble } from "../../lib/incidents/troubles";
import { useFix } from "./useFix";

/** Puts a host that a job has stranded back into service. Each host needs a repair of its own, so they are offered one by one. */
export default function UncordonStranded({ trouble }: { trouble: Trouble }) {
  const clusters = new Map(useQuery(objects("node")).data?.map(({ name, cluster }) => [name, cluster]));
  const host = useQuery(nodeStates).data?.find(
    ({ node, out_of_service: absences = [] }) =>
      clusters.get(node) === trouble.cluster && absences.map(({ reason }) => reason).includes("stranded"),
  )?.node;
  const fix = useFix(async (node: string) => {
    await uncordon(node);
    await client.invalidateQueries(nodeStates);
    return `${node} is uncordoned.`;
  });
  return (
    host && (
      <Button loading={fix.isPending} onClick={() => fix.mutate(host)}>
        Uncordon {host}
      </Button>
    )
  );
}
