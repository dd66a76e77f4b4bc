import { useQuery } from "@tanstack/react-query";
import type { Schemas } from "../../api/client";
import { deliveryTroubles } from "../../api/deliveries";
import { run as runOf, task } from "../../api/queries";
import { deliveryOf, receiverOf } from "../../lib/triggers/messages";
import { Badge, Trouble, Words } from "../parts";
import type { useTestMessage } from "./useTestMessage";

/** Whether a message has arrived, or else what its receiver answered. */
export function Delivery({ run }: { run: Schemas["Run"] }) {
  const id = run.steps[0]?.tasks[0];
  const query = useQuery({ ...task(id ?? 0), enabled: id !== undefined && run.state !== "succeeded" });
  const troubles = useQuery({ ...deliveryTroubles, enabled: run.state === "running" }).data;
  const trouble = troubles?.find(({ action }) => action === receiverOf(run));
  const { state, text, error } = deliveryOf(run, query.data, trouble);
  return (
    <>
      <Badge state={state} text={text} />{" "}
      {error && (
        <span className="quiet small">
          <Words text={error} />
        </span>
      )}
    </>
  );
}

/** The result of a test message, once one was sent. */
export function Tested({ test }: { test: ReturnType<typeof useTestMessage> }) {
  const query = useQuery({ ...runOf(test.data?.run ?? 0), enabled: test.isSuccess });
  const error = test.error ?? query.error;
  if (error) {
    return <Trouble error={error} />;
  }
  return test.isIdle ? null : (
    <p role="status" style={{ overflowWrap: "anywhere" }}>
      Test message: {query.data ? <Delivery run={query.data} /> : <Badge state="running" text="sending" />}
    </p>
  );
}
