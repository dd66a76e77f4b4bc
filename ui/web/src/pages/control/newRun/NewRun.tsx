import { Button } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { useEffect, useState } from "react";
import { Link, useLocation, useSearchParams } from "react-router";
import { ApiError } from "../../../api/client";
import { objects } from "../../../api/queries";
import { useMay } from "../../../api/rights";
import { Confirm } from "../../../components/Confirm";
import { Caution } from "../../../components/runs/Caution";
import { LeftOut } from "../../../components/runs/LeftOut";
import { NoHosts } from "../../../components/runs/NoHosts";
import { onEnter } from "../../../components/runs/onEnter";
import { UnreachableHosts } from "../../../components/Unreachable";
import { choosesHosts } from "../../../lib/schedules/form";
import { AsLastTime } from "./AsLastTime";
import "../../../components/form/form.css";
import { Unsaved } from "../../../components/editor/Unsaved";
import { useStandstill } from "../../../components/hooks/useStandstill";
import { Icon } from "../../../components/Icon";
import { Empty, Head, Trouble } from "../../../components/parts";
import {
  actionOf,
  hasInputs,
  jobOf,
  missingFor,
  missingValue,
  selectorOf,
  type Wanted,
  wantedFrom,
} from "../../../lib/runs/newRun";
import { chosenHosts, runsOnEachHost, startOf, targetOf, withoutSshText } from "../../../lib/runs/target";
import { earlierCommands } from "./earlier";
import { Limits } from "./Limits";
import { Parameters, useParameters } from "./Parameters";
import type { Part } from "./part";
import { Selector, useSelected } from "./Selector";
import { useLeftOut } from "./useLeftOut";
import { useStart } from "./useStart";
import { What } from "./What";
import { Where } from "./Where";

export function NewRun() {
  if (useMay("operator", "somewhere")) {
    return <NewRunForm />;
  }
  return (
    <>
      <Head title="Run a command" />
      <Empty title="You can see runs, but not start them.">You need the role operator.</Empty>
    </>
  );
}

/** What the page of a run gives the form, to run the same again. */
interface Again {
  wanted?: Partial<Wanted>;
  warning?: string | null;
}

/** What is entered in the form. */
function useWanted() {
  const [params] = useSearchParams();
  const { key, hash, state } = useLocation();
  const again: Again = state ?? {};
  // A long list of hosts is in the fragment.
  const [wanted, setWanted] = useState(() => ({
    ...wantedFrom(new URLSearchParams(`${params}&${hash.slice(1)}`)),
    ...again.wanted,
  }));
  const set = (change: Partial<Wanted>) => setWanted((now) => ({ ...now, ...change }));
  // The key `c` opens this page even if it is open already, for a command.
  // biome-ignore lint/correctness/useExhaustiveDependencies: once each time the page is opened
  useEffect(() => {
    if (!params.get("action") && !again.wanted) {
      set({ kind: "command" });
    }
  }, [key]);
  return { params, wanted, set, again };
}

function NewRunForm() {
  const { params, wanted, set, again } = useWanted();
  const start = useStart(wanted);
  const still = useStandstill();
  const selected = useSelected(wanted);
  const parameters = useParameters(wanted);
  const nodes = useQuery(objects("node")).data;
  const actions = useQuery(objects("action")).data;
  const action = actions?.find(({ name }) => wanted.kind === "action" && name === wanted.action);
  const mayLeaveToScript = useMay("operator") && choosesHosts(action);
  const leftOut = useLeftOut(wanted);
  const chosen = wanted.target === "selector" ? selected.target : targetOf(wanted, nodes, leftOut.length);
  const target =
    wanted.target === "script" && !mayLeaveToScript
      ? { missing: "This action cannot choose its own hosts. Choose where it runs." }
      : startOf(wanted, chosen, action);
  const withoutSsh = wanted.kind === "command" || action?.type === "command" ? withoutSshText(wanted, nodes) : null;
  const hosts = chosenHosts(wanted, nodes ?? [], selectorOf(wanted)).map(({ name }) => name);
  const missing = missingFor(wanted, target) ?? missingValue(wanted, parameters);
  const fields = start.error instanceof ApiError ? start.error.fields : [];
  const [asks, setAsks] = useState(false);
  const { label = "Run", question } = "label" in target ? target : {};
  const begin = () => (question ? setAsks(true) : start.mutate());
  const part: Part = {
    wanted,
    set: (change) => {
      if (start.isError) {
        start.reset();
      }
      set(change);
    },
    wrong: (field) => fields.find(({ pointer }) => `${pointer}/`.startsWith(`/${field}/`))?.detail,
  };
  return (
    <>
      <Head
        title={wanted.kind === "action" ? "Run an action" : "Run a command"}
        crumbs={[{ to: "/runs", text: "Runs" }]}
      />
      <form
        className="form"
        onSubmit={(event) => {
          event.preventDefault();
          if (missing === null && !still && !start.isPending) {
            begin();
          }
        }}
        onKeyDown={onEnter}
        style={{ maxWidth: 820 }}
      >
        <NoHosts />
        <Caution>{again.warning}</Caution>
        <Where {...part} mayLeaveToScript={mayLeaveToScript} />
        {wanted.kind === "action" && wanted.action && "missing" in target && <AsLastTime {...part} />}
        {wanted.target === "selector" && <Selector {...part} selected={selected} />}
        {(!action || runsOnEachHost(action)) && (
          <>
            <LeftOut hosts={leftOut} />
            <UnreachableHosts hosts={hosts} />
          </>
        )}
        {withoutSsh && <p className="notice">{withoutSsh}</p>}
        <What {...part} />
        <Parameters {...part} parameters={parameters} />
        <Limits {...part} />
        {!hasInputs(wanted, parameters, fields) && <Trouble error={start.error} />}
        <div className="row">
          <Button
            type="submit"
            size="sm"
            variant="filled"
            disabled={missing !== null || still !== null}
            loading={start.isPending}
            leftSection={<Icon name="run" size={14} />}
          >
            {label}
          </Button>
          {still ? (
            <span className="small">Nothing can be started without a leader: {still.answering}.</span>
          ) : (
            <span className="quiet small">{missing ?? <StartKeys />}</span>
          )}
          <SaveAs wanted={wanted} />
        </div>
      </form>
      <Confirm
        open={asks}
        title={`${label}?`}
        text={question ?? ""}
        verb={label.split(" ")[0] ?? label}
        onYes={async () => start.mutate()}
        onClose={() => setAsks(false)}
      />
      {/* Commands that were run can be chosen again, so they are not lost. */}
      <Unsaved
        dirty={!["", params.get("command"), again.wanted?.command, ...earlierCommands()].includes(wanted.command)}
      />
    </>
  );
}

function StartKeys() {
  return (
    <>
      <kbd>Ctrl</kbd> <kbd>Enter</kbd>
    </>
  );
}

function SaveAs({ wanted }: { wanted: Wanted }) {
  const mayConfigure = useMay("admin");
  const job = jobOf(wanted);
  return (
    mayConfigure &&
    wanted.kind === "command" && (
      <span className="row wide push">
        {job && (
          <Link className="link" to="/admin/jobs/+new" state={{ done: true, start: job }}>
            Save as a job
          </Link>
        )}
        <Link className="link" to="/admin/actions/+new" state={{ done: true, start: actionOf(wanted) }}>
          Save as an action
        </Link>
      </span>
    )
  );
}
