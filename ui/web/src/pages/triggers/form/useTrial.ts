import { useQuery } from "@tanstack/react-query";
import { ApiError, type Schemas, send } from "../../../api/client";
import { useSettled } from "../../../components/hooks/useSettled";
import { parseSpan } from "../../../lib/time";
import { perOf } from "../../../lib/triggers/anew";
import { counterOf, usedQueries } from "../../../lib/triggers/form/queries";
import { PASTS } from "../../../lib/triggers/form/verdict";
import type { TriggerFormState } from "./useTriggerForm";

/** The real name may not be typed yet, and makes no difference. */
const NAME = "preview";
const PATH = `/api/v1/triggers/${NAME}/test`;

/** Tests against the longest time for which the API has room. */
async function test(body: object, signal: AbortSignal) {
  let refusal: unknown;
  for (const [since, past] of Object.entries(PASTS)) {
    try {
      return { past, ...(await send<Schemas["TriggerTest"]>("POST", PATH, { ...body, since }, {}, signal)) };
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

/** A test lists only firings. A second one, of a trigger that does not wait, tells whether the condition holds now. */
async function testWithPending(body: { trigger: Schemas["Trigger"] }, signal: AbortSignal) {
  const fires = ({ firings }: Schemas["TriggerTest"]) => firings.some(({ recovered }) => !recovered);
  const result = await test(body, signal);
  if (fires(result) || !parseSpan(body.trigger.for ?? "0s")) {
    return result;
  }
  const when = body.trigger.when.map((one) => ({ ...one, recover: undefined }));
  const atOnce = { ...body, trigger: { ...body.trigger, when, for: "0s", cooldown: "0s" }, since: "10m" };
  return { ...result, isPending: fires(await send<Schemas["TriggerTest"]>("POST", PATH, atOnce, {}, signal)) };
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
    queryFn: ({ signal }) => testWithPending(JSON.parse(wanted), signal),
    enabled: isTestable && isSettled,
    refetchInterval: 60_000,
    gcTime: 0,
  });
}
