import { Button } from "@mantine/core";
import { useState } from "react";
import { client } from "../../api/queries";
import { replace, scaling } from "../../api/scaling";
import { sayProblem } from "../../app/toast";
import { Confirm } from "../../components/Confirm";

/** Replaces the machine of one host, after a question. */
export function Replace({ node }: { node: string }) {
  const [isAsking, setAsking] = useState(false);
  return (
    <>
      <Button size="compact-sm" fz="xs" aria-label={`Replace ${node}`} onClick={() => setAsking(true)}>
        Replace
      </Button>
      <Confirm
        open={isAsking}
        title={`Replace ${node}?`}
        text={`A new machine is launched. When it is in service, ${node} is removed, and its machine is deleted with its disks or goes back to its pool.`}
        verb="Replace"
        onClose={() => setAsking(false)}
        onYes={() =>
          replace(node).then((next) => client.setQueryData(scaling(next.cluster).queryKey, next), sayProblem)
        }
      />
    </>
  );
}
