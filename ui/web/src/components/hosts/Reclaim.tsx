import { Button, Modal } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { api, must, type Schemas } from "../../api/client";
import { client } from "../../api/queries";
import { useMay } from "../../api/rights";
import { troubles } from "../../api/troubles";
import { say, sayProblem } from "../../app/toast";
import { listText, plural } from "../../lib/graphs/value";
import { Trouble } from "../parts";

const reclaim = (body: Schemas["Reclaim"]) => must(api.POST("/api/v1/machines/reclaim", { body }));

/** After a restore, takes back the machines of the control plane that was backed up, or gives them up. It names them first. */
export default function Reclaim() {
  const isAllowed = useMay("admin");
  const plan = useMutation({ mutationFn: () => reclaim({ dry_run: true }), onError: sayProblem });
  const decide = useMutation({
    mutationFn: (forget: boolean) => reclaim({ forget }),
    onSuccess: ({ machines }, forget) => {
      say(`${forget ? "Gave up" : "Took back"} ${plural(machines.length, "machine")}.`);
      plan.reset();
      void client.invalidateQueries(troubles);
    },
  });
  const hosts = plan.data?.machines.map(({ node }) => node) ?? [];
  const launched = plan.data?.launched_since ?? [];
  return (
    isAllowed && (
      <>
        <Button loading={plan.isPending} onClick={() => plan.mutate()}>
          Reclaim…
        </Button>
        <Modal opened={plan.isSuccess} onClose={plan.reset} title={`Reclaim ${plural(hosts.length, "machine")}?`}>
          <div className="stack">
            <p className="quiet">{listText(hosts, 20)}</p>
            {launched.length > 0 && <p>Launched since the backup: {listText(launched, 20)}.</p>}
            {plan.data?.warnings?.map((warning) => (
              <p key={warning}>Warning: {warning}</p>
            ))}
            <p>
              Take them back only if the control plane that was backed up no longer runs. Otherwise each would delete
              the machines that the other launches.
            </p>
            <p>
              If this one is a copy, give them up. Their hosts stay, but their machines are never removed or replaced.
            </p>
            <Trouble error={decide.error} />
            <div className="row">
              <Button variant="filled" disabled={decide.isPending} onClick={() => decide.mutate(false)}>
                Take them back
              </Button>
              <Button disabled={decide.isPending} onClick={() => decide.mutate(true)}>
                Give them up permanently
              </Button>
            </div>
          </div>
        </Modal>
      </>
    )
  );
}
