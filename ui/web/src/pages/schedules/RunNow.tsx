import { Button, type ButtonProps, Modal } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { useNavigate } from "react-router";
import { api, Once } from "../../api/client";
import { useMay } from "../../api/rights";
import { useStandstill } from "../../components/hooks/useStandstill";
import { Icon } from "../../components/Icon";
import { Trouble } from "../../components/parts";
import { WorkList } from "../../components/runs/WorkList";
import { placesOfRun } from "../../lib/plane/rights";
import type { Schedule } from "../../lib/runs/schedules";

/** Runs the steps of a schedule once, after it has shown what will run where. */
export function RunNow({ schedule, ...look }: { schedule: Schedule } & ButtonProps) {
  const mayRun = useMay("operator", placesOfRun({ cluster: schedule.cluster }));
  const [isAsked, setAsked] = useState(false);
  return (
    mayRun && (
      <>
        <Button {...look} leftSection={<Icon name="run" size={12} />} onClick={() => setAsked(true)}>
          Run now
        </Button>
        <Modal opened={isAsked} onClose={() => setAsked(false)} title={`Run ${schedule.name} now?`}>
          <Question schedule={schedule} onCancel={() => setAsked(false)} />
        </Modal>
      </>
    )
  );
}

function Question({ schedule, onCancel }: { schedule: Schedule; onCancel: () => void }) {
  const { name, cluster, enabled } = schedule;
  const navigate = useNavigate();
  const still = useStandstill();
  const [once] = useState(() => new Once());
  const start = useMutation({
    mutationFn: () =>
      once.ask(name, (header) => api.POST("/api/v1/schedules/{name}/run", { params: { path: { name }, header } })),
    onSuccess: ({ run }) => navigate(`/runs/${run}`),
  });
  return (
    <div className="stack">
      <div>
        <WorkList work={schedule} of={{ kind: "schedule", name: schedule.name }} cluster={cluster} />
      </div>
      <p className="quiet">
        {enabled === false ? "The schedule stays disabled." : "This does not change the next scheduled times."}
      </p>
      {still && <p>Nothing can be started without a leader: {still.answering}.</p>}
      <Trouble error={start.error} />
      <div className="row">
        <Button variant="filled" disabled={still !== null} loading={start.isPending} onClick={() => start.mutate()}>
          Run
        </Button>
        <Button onClick={onCancel}>Cancel</Button>
      </div>
    </div>
  );
}
