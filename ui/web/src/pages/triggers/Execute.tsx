import { Button, Modal, Select } from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { useNavigate } from "react-router";
import { api, Once } from "../../api/client";
import { objects } from "../../api/queries";
import { sayProblem } from "../../app/toast";
import { useStandstill } from "../../components/hooks/useStandstill";
import { Icon } from "../../components/Icon";
import { useSteps, WorkList } from "../../components/runs/WorkList";
import { onlyCluster, watches } from "../../lib/triggers/clusters";
import type { Trigger } from "../../lib/triggers/triggers";

interface Props {
  trigger: Trigger;
  /** The label of the buttons. */
  verb: string;
  /** The host that is chosen at first. */
  node?: string | null | undefined;
}

/** Runs the steps of a trigger by hand. */
export function Execute({ trigger, verb, node: first = null }: Props) {
  const [open, setOpen] = useState(false);
  const hosts = useQuery({ ...objects("node"), enabled: open }).data ?? [];
  const nodes = hosts.filter(({ cluster }) => watches(trigger, cluster)).map(({ name }) => name);
  const still = useStandstill();
  const steps = useSteps(trigger);
  const needsNode = steps.some(
    (step) =>
      step.evidence ||
      step.target === "firing-node" ||
      step.target === "node" ||
      (Boolean(trigger.job) && step.target === "other-nodes"),
  );
  const [chosen, setChosen] = useState(first);
  // The host may have left the cluster since it was chosen.
  const node = nodes.find((name) => name === chosen) ?? null;
  const navigate = useNavigate();
  const [once] = useState(() => new Once());
  const execute = useMutation({
    mutationFn: () => {
      const body = { node: needsNode ? node : null };
      return once.ask(body, (header) =>
        api.POST("/api/v1/triggers/{name}/execute", { params: { path: { name: trigger.name }, header }, body }),
      );
    },
    onSuccess: ({ run }) => void navigate(`/runs/${run}`),
    onError: sayProblem,
  });
  return (
    <>
      <Button
        leftSection={<Icon name="run" size={14} />}
        onClick={() => {
          once.done();
          setOpen(true);
        }}
      >
        {verb}
      </Button>
      <Modal opened={open} onClose={() => setOpen(false)} title={`Run the steps of ${trigger.name}`} size="sm">
        <div className="stack">
          <p>These steps run now, regardless of the condition, the cooldown and any mute:</p>
          <div>
            <WorkList work={trigger} of={{ kind: "trigger", name: trigger.name }} cluster={onlyCluster(trigger)} />
          </div>
          {needsNode && (
            <Select
              label="On the host"
              placeholder="Choose a host"
              limit={100}
              searchable
              data={nodes}
              value={node}
              onChange={setChosen}
            />
          )}
          {still && <p>Nothing can be started without a leader: {still.answering}.</p>}
          <Button
            variant="filled"
            disabled={still !== null || (needsNode && node === null)}
            loading={execute.isPending}
            onClick={() => execute.mutate()}
          >
            {verb}
          </Button>
        </div>
      </Modal>
    </>
  );
}
