import { Button } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { memo } from "react";
import { Link } from "react-router";
import { DONE } from "../../components/editor/Unsaved";
import { fingerprintCommand } from "../../components/hosts/connection";
import { Badge, Meter, Words } from "../../components/parts";
import { plural } from "../../lib/graphs/value";
import { AuthorizeKey } from "./AuthorizeKey";
import type { Adding, Row } from "./adding";

/** For each stage: the state whose colour it has, and its words. */
const STAGES: Record<Row["stage"], [state: string, text: string]> = {
  failed: ["failed", "not added"],
  new: ["pending", "new"],
  connecting: ["running", "connecting"],
  waiting: ["waiting", "waiting"],
  added: ["ok", "added"],
  exists: ["skipped", "added before"],
};

/** How far each host has come, with its fingerprint or why it failed. `next` is the page with the graphs of those that are added. */
export function Progress({ adding, rows, next }: { adding: Adding; rows: Row[]; next: string | null }) {
  const at = (wanted: string) => rows.filter(({ stage }) => stage === wanted);
  const [fresh, failed] = [at("new"), at("failed")];
  const busy = at("waiting").length + at("connecting").length;
  const back = useMutation({ mutationFn: () => adding.end() });
  const counts = Object.entries(STAGES).flatMap(([stage, [, text]]) =>
    at(stage).length > 0 ? `${at(stage).length} ${text}` : [],
  );
  const commands = new Set(fresh.flatMap(({ offered }) => (offered ? fingerprintCommand(offered) : [])));
  return (
    <div className="stack adding">
      <p role="status">
        <strong>{plural(rows.length, "host")}:</strong> {counts.join(", ")}
      </p>
      <Meter label="Hosts that were tried" part={1 - busy / rows.length} bad={failed.length / rows.length} />
      <ul className="card" aria-label="Hosts" tabIndex={0}>
        {(busy > 0 ? rows : [...failed, ...rows.filter(({ stage }) => stage !== "failed")]).map((row) => (
          <Line key={row.node.name} row={row} adding={adding} hasButton={rows.length > 1} />
        ))}
      </ul>
      {fresh.length > 0 && (
        <p className="quiet">
          The fingerprint shows that the right machine answers. To compare, run this on the host:{" "}
          <code>{[...commands].join("; ")}</code>
        </p>
      )}
      <AuthorizeKey failed={failed} />
      <div className="row">
        {fresh.length > 0 && (
          <Button variant="filled" size="sm" onClick={() => adding.trust(fresh)}>
            {fresh.length === 1 ? "Trust this key" : `Trust these ${fresh.length} keys`}
          </Button>
        )}
        {next && busy === 0 && (
          <Button component={Link} to={next} {...DONE} size="sm" variant={fresh.length > 0 ? "default" : "filled"}>
            Go on with {plural(at("added").length, "host")}
          </Button>
        )}
        {failed.length > 0 && (
          <Button size="sm" onClick={() => adding.retry(failed)}>
            Try {plural(failed.length, "host")} again
          </Button>
        )}
        <Button size="sm" loading={back.isPending} onClick={() => back.mutate()}>
          Back to the form
        </Button>
      </div>
    </div>
  );
}

const Line = memo(function Line({ row, adding, hasButton }: { row: Row; adding: Adding; hasButton: boolean }) {
  const { node, address, stage, offered, problem = "" } = row;
  const [state, text] = STAGES[stage];
  const acts: Partial<Record<Row["stage"], { verb: string; run: () => void }>> = {
    new: { verb: "Trust", run: () => adding.trust([row]) },
    failed: { verb: "Try again", run: () => adding.retry([row]) },
  };
  const act = acts[stage];
  return (
    <li>
      <Badge state={state} text={text} />
      <p>
        <strong>{node.name}</strong> <code className="quiet">{address}</code>
      </p>
      {hasButton && act && (
        <Button aria-label={`${act.verb}: ${node.name}`} onClick={act.run}>
          {act.verb}
        </Button>
      )}
      <p className="outcome">{stage === "failed" ? <Words text={problem} /> : <code>{offered?.fingerprint}</code>}</p>
    </li>
  );
});
