import { useMutation } from "@tanstack/react-query";
import { send } from "../../api/client";
import { client, settings } from "../../api/queries";

/** Changes some of the settings. `null` removes a value. */
export function useSetting() {
  return useMutation({
    mutationFn: (patch: object) => send("PATCH", "/api/v1/settings", patch),
    onSettled: () => client.invalidateQueries(settings),
  });
}
