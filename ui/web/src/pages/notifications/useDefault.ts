import { useMutation } from "@tanstack/react-query";
import { send } from "../../api/client";
import { client, settings } from "../../api/queries";
import { sayProblem } from "../../app/toast";

/** Adds a receiver to the default ones, or removes it. */
export function useDefault(name: string) {
  return useMutation({
    // All receivers change the same list, so they take turns.
    scope: { id: "default-receivers" },
    mutationFn: async (isOn: boolean) => {
      const { notify = [], version } = await client.fetchQuery({ ...settings, staleTime: 0 });
      const next = [...notify.filter((one) => one !== name), ...(isOn ? [name] : [])];
      await send("PATCH", "/api/v1/settings", { notify: next }, { "if-match": `"${version}"` });
    },
    onSettled: () => client.invalidateQueries(settings),
    onError: sayProblem,
  });
}
