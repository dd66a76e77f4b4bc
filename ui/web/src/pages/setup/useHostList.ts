import { useDebouncedValue } from "@mantine/hooks";
import { keepPreviousData, useQuery } from "@tanstack/react-query";
import { api, must } from "../../api/client";

const TYPING_PAUSE_MS = 200;

/** The hosts that a peer reads in a text. Until `isCurrent`, they are those of an earlier text. */
export function useHostList(typed: string) {
  const [text] = useDebouncedValue(typed, TYPING_PAUSE_MS);
  const { data, error, isSuccess, isPlaceholderData } = useQuery({
    queryKey: ["host-list", text],
    queryFn: ({ signal }) => must(api.POST("/api/v1/host-lists/parse", { body: { text }, signal })),
    placeholderData: keepPreviousData,
    staleTime: Number.POSITIVE_INFINITY,
    // An inventory may contain passwords.
    gcTime: 0,
  });
  const isCurrent = text === typed && isSuccess && !isPlaceholderData;
  return { hosts: data?.hosts ?? [], leftOut: data?.left_out ?? [], isCurrent, error };
}
