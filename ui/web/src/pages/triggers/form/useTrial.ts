import { useQuery } from "@tanstack/react-query";
import { ApiError, type Schemas, send } from "../../../api/client";
import { useSettled } from "../../../components/hooks/useSettled";
import { parseSpan } from "../../../lib/time";
import { perOf } from "../../../lib/triggers/form/conditions";
import { PASTS } from "../../../lib/triggers/form/verdict";
import type { TriggerFormState } from "./useTriggerForm";

/** The real name may not be typed yet, and makes no difference. */
const NAME = "preview";
const PATH = `/api/v1/triggers/${NAME}/test`;

/** The fields that decide when a trigger fires. A change of others needs no new test. */
export const DECIDING =
  "expr clusters interval keep_firing_for query_offset limit cluster when match aggregate no_data cooldown for".split(
    " ",
  );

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
  const when = body.trigger.when?.map((one) => ({ ...one, recover: undefined }));
  const atOnce = {
    ...body,
    trigger: { ...body.trigger, when, keep_firing_for: undefined, for: "0s", cooldown: "0s" },
    since: "10m",
  };
  return { ...result, isPending: fires(await send<Schemas["TriggerTest"]>("POST", PATH, atOnce, {}, signal)) };
}

/** Tests what is typed against the past. There is a result only if it belongs to the present values. */
export function useTrial({ value, isTestable }: TriggerFormState) {
  const trigger = {
    ...Object.fromEntries(DECIDING.map((field) => [field, value[field]])),
    name: NAME,
    per: perOf(value),
  };
  const wanted = isTestable ? JSON.stringify({ trigger }) : "";
  const isSettled = useSettled(wanted) === wanted;
  return useQuery({
    queryKey: ["trigger-trial", wanted],
    queryFn: ({ signal }) => testWithPending(JSON.parse(wanted), signal),
    enabled: isTestable && isSettled,
    refetchInterval: 60_000,
    gcTime: 0,
  });
}
