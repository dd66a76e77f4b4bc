import { Button } from "@mantine/core";
import { useState } from "react";
import { send } from "../../api/client";
import { Confirm } from "../Confirm";
import { useFix } from "./useFix";

const WARNINGS = [
  "If this control plane is paused, it begins to read hosts, run jobs and send notifications. Stop the original first, or both will act on the same hosts.",
  "If it runs already, this confirms the hosts of the restored clusters, and their load balancers get these hosts. Compare the two first.",
];

/** Lets a control plane go on after a restore. */
export default function Resume() {
  const [isAsking, setAsking] = useState(false);
  const fix = useFix(async () => {
    await send("POST", "/api/v1/resume");
    return "The control plane is resumed.";
  });
  return (
    <>
      <Button onClick={() => setAsking(true)}>Resume…</Button>
      <Confirm
        open={isAsking}
        title="Resume after the restore?"
        text={WARNINGS}
        verb="Resume"
        onClose={() => setAsking(false)}
        onYes={() => Promise.allSettled([fix.mutateAsync()])}
      />
    </>
  );
}
