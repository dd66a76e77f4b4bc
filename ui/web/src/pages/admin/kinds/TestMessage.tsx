import { Button } from "@mantine/core";
import { Tested } from "../../../components/receivers/Delivery";
import { useTestMessage } from "../../../components/receivers/useTestMessage";

/** Sends a message with an action as it is saved, and shows whether it has arrived. */
export function TestMessage({ name, isDirty }: { name: string; isDirty: boolean }) {
  const test = useTestMessage();
  return (
    <div className="row">
      {isDirty ? (
        <span className="quiet small">Save first: a test uses the saved action.</span>
      ) : (
        <Tested test={test} />
      )}
      <Button disabled={isDirty} loading={test.isPending} onClick={() => test.mutate(name)}>
        Send a test message
      </Button>
    </div>
  );
}
