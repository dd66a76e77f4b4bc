import { Button, Modal } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import type { Schemas } from "../../api/client";
import { client } from "../../api/queries";
import { useMay } from "../../api/rights";
import { renew, scaling as scalingOf } from "../../api/scaling";
import { sayProblem } from "../../app/toast";
import { Confirm } from "../../components/Confirm";
import { NumberField } from "../../components/form/NumberField";
import { renewalText, type Scaling } from "../../lib/fleet/scaling";

/** Replaces all machines of a cluster by new ones, or shows how far that has come. */
export function Renewal({ scaling }: { scaling: Scaling }) {
  const { cluster, renewal, machines } = scaling;
  const mayRenew = useMay("operator", { cluster });
  const [isAsking, setAsking] = useState(false);
  const change = useMutation({
    mutationFn: (body: Schemas["RenewalRequest"]) => renew(cluster, body),
    onSuccess: (next) => {
      client.setQueryData(scalingOf(cluster).queryKey, next);
      setAsking(false);
    },
    onError: sayProblem,
  });
  if (!renewal) {
    return (
      mayRenew &&
      machines.length > 0 && (
        <>
          <Button onClick={() => setAsking(true)}>Renew all machines</Button>
          <Modal
            opened={isAsking}
            onClose={() => setAsking(false)}
            title={`Renew all machines of ${cluster}?`}
            size="sm"
          >
            <Start isBusy={change.isPending} onStart={(batch) => change.mutate({ change: "start", batch })} />
          </Modal>
        </>
      )
    );
  }
  const next = renewal.paused ? "resume" : "pause";
  return (
    <div className="row">
      {mayRenew && (
        <>
          <Button loading={change.isPending} onClick={() => change.mutate({ change: next, batch: renewal.batch })}>
            {renewal.paused ? "Resume" : "Pause"}
          </Button>
          <Button
            disabled={change.isPending}
            title="Machines that are not replaced yet stay"
            onClick={() => change.mutate({ change: "cancel", batch: renewal.batch })}
          >
            Cancel the renewal
          </Button>
          {!renewal.undoing && (
            <Undo onYes={() => change.mutateAsync({ change: "undo", batch: renewal.batch }).catch(() => null)} />
          )}
        </>
      )}
      <span role="status">{renewalText(scaling)}</span>
    </div>
  );
}

function Undo({ onYes }: { onYes: () => Promise<unknown> }) {
  const [isAsking, setAsking] = useState(false);
  return (
    <>
      <Button onClick={() => setAsking(true)}>Undo</Button>
      <Confirm
        open={isAsking}
        title="Undo the renewal?"
        text="The machines that the renewal has made are replaced and deleted. First restore the earlier machine profile, or the replacements will be the same again."
        verb="Undo the renewal"
        onClose={() => setAsking(false)}
        onYes={onYes}
      />
    </>
  );
}

function Start({ isBusy, onStart }: { isBusy: boolean; onStart: (batch: number) => void }) {
  const [batch, setBatch] = useState<number | string | undefined>(1);
  return (
    <form
      className="stack"
      onSubmit={(event) => {
        event.preventDefault();
        onStart(Number(batch));
      }}
    >
      <p>Each machine is replaced by a new one, and removed only when the new one has warmed up and works.</p>
      <NumberField label="How many at a time" min={1} integer value={batch} required onChange={setBatch} />
      <div>
        <Button type="submit" variant="filled" loading={isBusy}>
          Renew all machines
        </Button>
      </div>
    </form>
  );
}
