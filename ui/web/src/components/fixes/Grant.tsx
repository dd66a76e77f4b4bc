import { Button, Modal } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { Link } from "react-router";
import { api, must, Once } from "../../api/client";
import { readNow, runGrant, type Service } from "../../api/services";
import { Trouble } from "../parts";

const LOOK_EVERY_MS = 700;
const LOOKS_MAX = 90;

/** The run, once it has ended or has taken a minute. */
async function ended(id: number) {
  for (let looks = 1; ; looks += 1) {
    const run = await must(api.GET("/api/v1/runs/{id}", { params: { path: { id } } }));
    if (run.finished || looks === LOOKS_MAX) {
      return run;
    }
    await new Promise((resolve) => setTimeout(resolve, LOOK_EVERY_MS));
  }
}

/** Shows what root has to allow so that a server can be read, and runs it. */
export function Grant({ service, onClose }: { service: Service; onClose: () => void }) {
  const [once] = useState(() => new Once());
  const grant = useMutation({
    mutationFn: async () => {
      const run = await ended((await runGrant(service, once)).run);
      once.done();
      if (run.state === "succeeded") {
        await readNow(service.node);
        onClose();
      }
      return run;
    },
  });
  return (
    <Modal opened onClose={onClose} title={`Let rscaler read ${service.pack} on ${service.node}`} size="xl">
      <div className="stack">
        <p>This runs as root, through sudo. It makes {service.grant?.title}.</p>
        <pre className="block" tabIndex={0}>
          {service.grant?.script}
        </pre>
        <Trouble error={grant.error} />
        {grant.data && grant.data.state !== "succeeded" && (
          <p className="notice">
            <Link to={`/runs/${grant.data.id}`}>Run {grant.data.id}</Link> has not succeeded. Its page shows why.
          </p>
        )}
        <div className="row">
          <Button variant="filled" loading={grant.isPending} onClick={() => grant.mutate()}>
            Run as root
          </Button>
          <Button onClick={onClose}>Cancel</Button>
        </div>
      </div>
    </Modal>
  );
}
