import { Button } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { api, must, send } from "../../api/client";
import { sayProblem } from "../../app/toast";
import { Confirm } from "../Confirm";
import { useFix } from "./useFix";

const WARNINGS = [
  "If this control plane is paused, it begins to read hosts, run jobs and send notifications. Stop the original first, or both will act on the same hosts.",
  "If it runs already, this confirms the hosts of the restored clusters, and their load balancers get these hosts. Compare the two first.",
];

/** Lets a control plane go on after a restore or a recovery. */
export default function Resume() {
  const [isAsking, setAsking] = useState(false);
  const fix = useFix(async () => {
    await send("POST", "/api/v1/resume");
    return "The control plane is resumed.";
  });
  const look = useMutation({
    mutationFn: () => must(api.GET("/api/v1/resume")),
    onSuccess: () => setAsking(true),
    onError: sayProblem,
  });
  const starts = (look.data?.starts ?? []).map((line) => `${line.charAt(0).toUpperCase()}${line.slice(1)}.`);
  return (
    <>
      <Button loading={look.isPending} onClick={() => look.mutate()}>
        Resume…
      </Button>
      <Confirm
        open={isAsking}
        title="Resume after the restore?"
        text={[...WARNINGS, ...starts]}
        verb="Resume"
        onClose={() => setAsking(false)}
        onYes={() => Promise.allSettled([fix.mutateAsync()])}
      />
    </>
  );
}
