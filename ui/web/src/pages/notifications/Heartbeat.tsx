import { Select } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { settings } from "../../api/queries";
import { useMay } from "../../api/rights";
import { say, sayProblem } from "../../app/toast";
import { useSetting } from "./useSetting";

/** No name has a capital. */
const NONE = "None";

/** Chooses the webhook that is called every minute, for an outside service that notices when the calls stop. */
export function Heartbeat({ webhooks }: { webhooks: string[] }) {
  const usual = useQuery(settings).data;
  const mayChange = useMay("admin");
  const save = useSetting();
  const choose = (heartbeat: string | null) => {
    const done = heartbeat ? `${heartbeat} is now called every minute.` : "There is no heartbeat now.";
    save.mutate({ heartbeat }, { onSuccess: () => say(done), onError: sayProblem });
  };
  return (
    usual &&
    webhooks.length > 0 && (
      <Select
        maw={420}
        label="Heartbeat"
        description="This webhook is called every minute, so that an outside service can notify you when rscaler is down."
        disabled={!mayChange || save.isPending}
        data={[NONE, ...webhooks]}
        value={usual.heartbeat ?? NONE}
        onChange={(next) => choose(next === NONE ? null : next)}
      />
    )
  );
}
