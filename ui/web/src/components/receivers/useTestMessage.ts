import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { api, Once } from "../../api/client";

/** Sends a test message to the saved receiver with a name. Its result is the run that delivers it. */
export function useTestMessage() {
  const [once] = useState(() => new Once());
  return useMutation({
    mutationFn: (name: string) =>
      once.ask(name, (header) =>
        api.POST("/api/v1/actions/{name}/test", { params: { path: { name }, header }, body: {} }),
      ),
    onSuccess: () => once.done(),
  });
}
