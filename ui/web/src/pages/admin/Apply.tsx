import { Button, Modal } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { type Schemas, send } from "../../api/client";
import { say } from "../../app/toast";
import { LazyEditor } from "../../components/editor/LazyEditor";
import { Unsaved } from "../../components/editor/Unsaved";
import { Trouble } from "../../components/parts";
import { plural } from "../../lib/graphs/value";
import { Effects } from "./Effects";

type Answer = Schemas["ApplyAnswer"];

/** Applies several documents at once, after it has shown what they would change. */
export function ApplyButton() {
  const [open, setOpen] = useState(false);
  const [text, setText] = useState("");
  const [plan, setPlan] = useState<Answer | null>(null);
  const apply = useMutation({
    mutationFn: (isDry: boolean) =>
      send<Answer>("POST", `/api/v1/apply${isDry ? "?dry_run=true" : ""}`, text, {
        "content-type": "application/yaml",
      }),
    onSuccess: (answer, isDry) => {
      if (isDry) {
        setPlan(answer);
        return;
      }
      say(`${plural(answer.changes.filter((one) => one.effect !== "unchanged").length, "change")} applied.`);
      setOpen(false);
      setPlan(null);
      setText("");
    },
  });
  return (
    <>
      <Button onClick={() => setOpen(true)}>Apply YAML</Button>
      <Unsaved dirty={text.trim() !== ""} />
      <Modal opened={open} onClose={() => setOpen(false)} title="Apply documents, all of them or none" size="xl">
        <div className="stack">
          <LazyEditor
            label="Documents"
            name="documents.yaml"
            value={text}
            onChange={(next) => {
              setText(next);
              setPlan(null);
            }}
          />
          {apply.isError && <Trouble error={apply.error} />}
          {plan && <Effects changes={plan.changes} />}
          <div className="row">
            <Button
              variant={plan ? "default" : "filled"}
              loading={apply.isPending}
              disabled={!text.trim()}
              onClick={() => apply.mutate(true)}
            >
              What would change?
            </Button>
            <Button
              variant={plan ? "filled" : "default"}
              disabled={!plan}
              loading={apply.isPending}
              onClick={() => apply.mutate(false)}
            >
              Apply
            </Button>
          </div>
        </div>
      </Modal>
    </>
  );
}
