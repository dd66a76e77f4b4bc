import { Button, Modal } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { type Schemas, send } from "../../api/client";
import { say } from "../../app/toast";
import { LazyEditor } from "../../components/editor/LazyEditor";
import { Unsaved } from "../../components/editor/Unsaved";
import { Trouble } from "../../components/parts";
import { sizeNotes } from "../../components/scaling/sizeQuestion";
import { plural } from "../../lib/graphs/value";
import { Effects, Warnings } from "./Effects";
import { NewToken } from "./kinds/NewToken";

type Answer = Schemas["ApplyAnswer"];

function apply(text: string, query = "") {
  return send<Answer>("POST", `/api/v1/apply${query}`, text, { "content-type": "application/yaml" });
}

/** What the documents would change, and how many machines their scaling policies would launch. */
async function planOf(text: string) {
  const { changes } = await apply(text, "?dry_run=true");
  const yaml = await import("yaml");
  const documents = yaml.parseAllDocuments(text, { merge: true }).flatMap((one) => one.toJS() ?? []);
  return { changes, notes: await sizeNotes(changes, documents) };
}

/** Applies several documents at once, after it has shown what they would change. */
export function ApplyButton() {
  const [open, setOpen] = useState(false);
  const [text, setText] = useState("");
  const [tokens, setTokens] = useState<Answer["changes"]>([]);
  const look = useMutation({ mutationFn: planOf, gcTime: 0 });
  const plan = look.data;
  const save = useMutation({
    mutationFn: () => apply(text),
    onSuccess: ({ changes }) => {
      say(`${plural(changes.filter((one) => one.effect !== "unchanged").length, "change")} applied.`);
      setTokens(changes.filter((one) => one.token));
      setOpen(false);
      look.reset();
      setText("");
    },
  });
  const error = look.error ?? save.error;
  return (
    <>
      <Button onClick={() => setOpen(true)}>Apply YAML</Button>
      <NewToken document={tokens[0]} onClose={() => setTokens(tokens.slice(1))} />
      <Unsaved dirty={text.trim() !== ""} />
      <Modal opened={open} onClose={() => setOpen(false)} title="Apply documents, all of them or none" size="xl">
        <div className="stack">
          <LazyEditor
            label="Documents"
            name="documents.yaml"
            value={text}
            onChange={(next) => {
              setText(next);
              look.reset();
              save.reset();
            }}
          />
          <Trouble error={error} />
          {plan && <Effects changes={plan.changes} />}
          {plan && <Warnings {...plan} />}
          <div className="row">
            <Button
              variant={plan ? "default" : "filled"}
              loading={look.isPending}
              disabled={!text.trim()}
              onClick={() => look.mutate(text)}
            >
              What would change?
            </Button>
            <Button
              variant={plan ? "filled" : "default"}
              disabled={!plan}
              loading={save.isPending}
              onClick={() => save.mutate()}
            >
              Apply
            </Button>
          </div>
        </div>
      </Modal>
    </>
  );
}
