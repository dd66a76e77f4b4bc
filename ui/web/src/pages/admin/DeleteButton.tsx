import { Button, Checkbox } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { useNavigate } from "react-router";
import { all, send } from "../../api/client";
import { type Document, KINDS, type Kind } from "../../api/kinds";
import { muteWindows } from "../../api/mutes";
import { client, objects } from "../../api/queries";
import { say, sayProblem } from "../../app/toast";
import { Confirm } from "../../components/Confirm";
import { DONE } from "../../components/editor/Unsaved";
import { consequences } from "../../components/mutes/EndWindow";
import { listPath } from "../../lib/navigation/paths";
import { isActive } from "../../lib/triggers/maintenance";

/** A cluster takes the hosts of its inventory along. Deleting an active mute ends it, and that may start commands. */
async function whatFollows(kind: Kind, name: string): Promise<string[] | null> {
  if (kind === "cluster" && (await client.fetchQuery(objects(kind))).some((one) => one.name === name && one.follow)) {
    return ["The cluster is deleted with all hosts that came from its inventory, unless other objects still use it."];
  }
  const mutes = kind === "maintenance-window" ? await client.fetchQuery(muteWindows) : [];
  const mute = mutes.find((one) => one.name === name && isActive(one, Date.now()));
  return mute ? ["This ends the mute.", ...(await consequences(mute))] : null;
}

/** The names of the tokens that a user has created. They outlive the user. */
async function tokensOf(kind: Kind, name: string): Promise<string[]> {
  const tokens = kind === "user" ? await all<Document>("/api/v1/tokens", { creator: `user/${name}` }) : [];
  return tokens.map((token) => token.name);
}

/** Deletes an object after a question, and leads to the list. */
export function DeleteButton({
  kind,
  name,
  version,
  onDelete,
}: {
  kind: Kind;
  name: string;
  /** The version that is shown: if there is a newer one, nothing is deleted. */
  version: number | undefined;
  /** Called with `true` before the object is deleted, and with `false` if that failed. */
  onDelete?: (isGone: boolean) => void;
}) {
  const navigate = useNavigate();
  const [isAsking, setAsking] = useState(false);
  const [tokens, setTokens] = useState<string[]>([]);
  const { path, one } = KINDS[kind];
  const look = useMutation({
    mutationFn: () => Promise.all([whatFollows(kind, name), tokensOf(kind, name)]),
    onSuccess: ([, own]) => {
      setTokens(own);
      setAsking(true);
    },
    onError: sayProblem,
  });
  const created = look.data?.[1] ?? [];
  const remove = async () => {
    onDelete?.(true);
    try {
      await client.cancelQueries({ queryKey: [kind, "one", name] });
      const headers: Record<string, string> = version ? { "if-match": `"${version}"` } : {};
      await send("DELETE", `/api/v1/${path}/${encodeURIComponent(name)}`, undefined, headers);
      for (const token of tokens) {
        await send("DELETE", `/api/v1/tokens/${encodeURIComponent(token)}`);
      }
      say(`${name} is deleted.`);
      void navigate(listPath(kind), DONE);
    } catch (problem) {
      onDelete?.(false);
      sayProblem(problem);
    }
  };
  return (
    <>
      <Button loading={look.isPending} onClick={() => look.mutate()}>
        Delete
      </Button>
      <Confirm
        open={isAsking}
        title={`Delete ${name}?`}
        text={
          look.data?.[0] ??
          `The ${one} is deleted for everybody. If other objects still use it, nothing is deleted, and the error names those objects.`
        }
        verb="Delete"
        onClose={() => setAsking(false)}
        onYes={remove}
      >
        {created.length > 0 && (
          <Checkbox.Group label="Also delete the tokens that this user created" value={tokens} onChange={setTokens}>
            <div className="stack" style={{ gap: 6, marginTop: 6 }}>
              {created.map((token) => (
                <Checkbox key={token} value={token} label={token} />
              ))}
            </div>
          </Checkbox.Group>
        )}
      </Confirm>
    </>
  );
}
