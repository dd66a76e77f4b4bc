import { useQuery } from "@tanstack/react-query";
import { ApiError, type Schemas, send } from "../../../api/client";
import { useSettled } from "../../../components/hooks/useSettled";
import { perOf } from "../../../lib/triggers/anew";
import { counterOf, usedQueries } from "../../../lib/triggers/form/queries";
import { PASTS } from "../../../lib/triggers/form/verdict";
import type { TriggerFormState } from "./useTriggerForm";

/** The real name may not be typed yet, and makes no difference. */
const NAME = "preview";

/** Tests against the longest time for which the API has room. */
async function test(body: object, signal: AbortSignal) {
  let refusal: unknown;
  for (const [since, past] of Object.entries(PASTS)) {
    try {
      const path = `/api/v1/triggers/${NAME}/test`;
      return { past, ...(await send<Schemas["TriggerTest"]>("POST", path, { ...body, since }, {}, signal)) };
    } catch (error) {
      const isRefused = error instanceof ApiError && [413, 422].includes(error.status);
      if (!isRefused || error.fields.some(({ pointer }) => pointer !== "/since")) {
        throw error;
      }
      refusal = error;
    }
  }
  throw refusal;
}

/** Tests what is typed against the past. There is a result only if it belongs to the present values. */
export function useTrial({ value, queries, cluster, isTestable }: TriggerFormState) {
  const { when, match, aggregate, cooldown, no_data } = value;
  const trigger = {
    name: NAME,
    cluster,
    when,
    match,
    aggregate,
    cooldown,
    no_data,
    for: value["for"],
    per: perOf(value),
  };
  const counters = usedQueries(value, queries).map(([name, query]) => counterOf(name, { ...query, unit: "" }, cluster));
  const wanted = isTestable ? JSON.stringify({ trigger, counters }) : "";
  const isSettled = useSettled(wanted) === wanted;
  return useQuery({
    queryKey: ["trigger-trial", wanted],
    queryFn: ({ signal }) => test(JSON.parse(wanted), signal),
    enabled: isTestable && isSettled,
    refetchInterval: 60_000,
    gcTime: 0,
  });
}
