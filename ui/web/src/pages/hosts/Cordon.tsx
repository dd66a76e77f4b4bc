import { Button, SegmentedControl, TextInput } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import type { Schemas } from "../../api/client";
import { cordon, uncordon } from "../../api/cordons";
import { client, nodeState } from "../../api/queries";
import { sayProblem } from "../../app/toast";
import { Trouble } from "../../components/parts";

const OPEN_END = "open";
const SPANS = [
  { value: "30m", label: "30 min" },
  { value: "2h", label: "2 h" },
  { value: "8h", label: "8 h" },
  { value: OPEN_END, label: "Until I uncordon it" },
];

function show(stand: Schemas["NodeState"]): void {
  client.setQueryData(nodeState(stand.node).queryKey, stand);
}

/** Whether `Uncordon` applies. It also ends the absence of a host that a job has stranded. */
export function isCordoned({ out_of_service: absences = [] }: Schemas["NodeState"]): boolean {
  return absences.some(({ reason }) => reason === "cordoned" || reason === "stranded");
}

export function Uncordon({ node }: { node: string }) {
  const end = useMutation({ mutationFn: () => uncordon(node), onSuccess: show, onError: sayProblem });
  return (
    <Button loading={end.isPending} onClick={() => end.mutate()}>
      Uncordon
    </Button>
  );
}

/** Takes a host out of service. */
export function CordonForm({ node, onDone }: { node: string; onDone: () => void }) {
  const [span, setSpan] = useState(OPEN_END);
  const [reason, setReason] = useState("");
  const begin = useMutation({
    mutationFn: () => cordon(node, { reason: reason.trim(), for: span === OPEN_END ? null : span }),
    onSuccess: (stand) => {
      show(stand);
      onDone();
    },
  });
  return (
    <form
      className="stack"
      onSubmit={(event) => {
        event.preventDefault();
        begin.mutate();
      }}
    >
      <p>
        The host leaves its load balancers. It is not repaired, replaced or deleted, and runs on its cluster leave it
        out. Its alerts still send notifications, unless you mute it.
      </p>
      <SegmentedControl aria-label="How long" data={SPANS} value={span} onChange={setSpan} />
      <TextInput
        data-autofocus
        label="Reason (optional)"
        placeholder="such as: new disk"
        value={reason}
        onChange={(event) => setReason(event.currentTarget.value)}
      />
      <Trouble error={begin.error} />
      <Button type="submit" size="sm" variant="filled" loading={begin.isPending}>
        Cordon
      </Button>
    </form>
  );
}
