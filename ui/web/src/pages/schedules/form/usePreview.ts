import { keepPreviousData, useQuery } from "@tanstack/react-query";
import { fieldErrors } from "../../../api/client";
import { schedulePreview } from "../../../api/schedules";
import { useSettled } from "../../../components/hooks/useSettled";
import type { Draft } from "../../../lib/schedules/form";

/** The next times of what is typed. The last answer stays until the next is there, but errors are never those of an earlier text. */
export function usePreview({ cron, time_zone, every }: Draft) {
  const typed = JSON.stringify({ cron, time_zone, every });
  const settled = useSettled(typed);
  const asked: Draft = JSON.parse(settled);
  const isGiven = Boolean((cron || every) && (asked.cron || asked.every));
  const query = useQuery({ ...schedulePreview(asked), enabled: isGiven, placeholderData: keepPreviousData });
  const error = isGiven && typed === settled ? query.error : null;
  return {
    isGiven,
    data: query.data,
    isStale: typed !== settled || query.isPlaceholderData,
    error,
    errors: fieldErrors(error),
  };
}

export type Preview = ReturnType<typeof usePreview>;
