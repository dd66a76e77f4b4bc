import { Button } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { api, must } from "../../../api/client";
import { say, sayProblem } from "../../../app/toast";
import { Icon } from "../../../components/Icon";
import type { Run } from "../Runs";

export function CancelRun({ run: { id, cancel_requested: isAsked } }: { run: Run }) {
  const cancel = async () => {
    await must(api.POST("/api/v1/runs/{id}/cancel", { params: { path: { id } } }));
    say("It is being cancelled.");
  };
  return (
    <Button
      leftSection={<Icon name="close" size={14} />}
      disabled={isAsked}
      onClick={() => void cancel().catch(sayProblem)}
    >
      {isAsked ? "Being cancelled" : "Cancel"}
    </Button>
  );
}

/** While a run is paused, no further task begins. */
export function PauseRun({ run: { id, paused, cancel_requested: isCancelled } }: { run: Run }) {
  const change = useMutation({
    mutationFn: () => must(api.POST(`/api/v1/runs/{id}/${paused ? "resume" : "pause"}`, { params: { path: { id } } })),
    onSuccess: (run) => say(run.paused ? "It is paused. Tasks that have begun will finish." : "It continues."),
    onError: sayProblem,
  });
  return (
    <Button
      leftSection={<Icon name={paused ? "run" : "pause"} size={14} />}
      disabled={isCancelled}
      loading={change.isPending}
      onClick={() => change.mutate()}
    >
      {paused ? "Resume" : "Pause"}
    </Button>
  );
}
