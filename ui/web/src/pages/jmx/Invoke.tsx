import { Button, Modal, Switch, TextInput } from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import { useEffect, useState } from "react";
import { Link } from "react-router";
import { api, fieldErrors, Once, type Schemas } from "../../api/client";
import { run as runQuery, tasks } from "../../api/queries";
import { useMay } from "../../api/rights";
import "../../components/form/form.css";
import { Icon } from "../../components/Icon";
import { Loaded, Trouble } from "../../components/parts";
import { counterName, typeText } from "../../lib/fleet/mbeans";
import { hasEnded } from "../../lib/runs/runs";
import { TaskTerminal } from "../control/TaskTerminal";
import type { Place } from "./useMbeans";

export type Operation = Schemas["MbeanOperation"];

/** Asks for the arguments of an operation and runs it, as a run whose output is the result. */
export function Invoke({
  place,
  mbean,
  operation,
  onClose,
  onDone,
}: {
  place: Place;
  mbean: string;
  operation: Operation;
  onClose: () => void;
  onDone: () => unknown;
}) {
  const [args, setArgs] = useState<string[]>(
    operation.arguments.map(({ type }) => (type === "boolean" ? "false" : "")),
  );
  const invoke = {
    jvm: place.jvm,
    mbean,
    operation: operation.name,
    signature: operation.arguments.map(({ type }) => type),
  };
  const begin = useInvoke(place.node, { invoke, args });
  const errors = fieldErrors(begin.error);
  return (
    <Modal opened onClose={onClose} title={`${operation.name} on ${place.node} / ${place.jvm}`} size="lg">
      <form
        className="form"
        onSubmit={(event) => {
          event.preventDefault();
          begin.mutate();
        }}
      >
        <p className="mono small quiet">{mbean}</p>
        {operation.description && operation.description !== operation.name && <p>{operation.description}</p>}
        {operation.arguments.map((argument, at) => (
          <Argument
            // biome-ignore lint/suspicious/noArrayIndexKey: arguments are known by their place
            key={at}
            name={argument.name || `argument ${at + 1}`}
            type={argument.type}
            value={args[at] ?? ""}
            error={errors.get(`/args/${at}`)}
            onChange={(text) => setArgs(args.with(at, text))}
          />
        ))}
        <Trouble error={begin.error} />
        <div className="row">
          <Button
            type="submit"
            size="sm"
            variant="filled"
            loading={begin.isPending}
            leftSection={<Icon name="run" size={13} />}
          >
            {begin.data ? "Run it again" : `Run ${operation.name}`}
          </Button>
          <Button size="sm" onClick={onClose}>
            {begin.data ? "Close" : "Cancel"}
          </Button>
          <SaveAsAction invoke={invoke} args={args} />
        </div>
      </form>
      {begin.data && <Result key={begin.data.run} id={begin.data.run} onDone={onDone} />}
    </Modal>
  );
}

interface Invocation {
  jvm: string;
  mbean: string;
  operation: string;
  signature: string[];
}

/** Opens the form for a new action that does the same. */
function SaveAsAction({ invoke, args }: { invoke: Invocation; args: string[] }) {
  const mayConfigure = useMay("admin");
  const name = counterName(invoke.mbean, invoke.operation, "");
  return (
    mayConfigure && (
      <Link
        className="linkish push"
        to="/admin/actions/+new"
        state={{ start: { name, type: "jmx-invoke", args, ...invoke } }}
      >
        Save as an action
      </Link>
    )
  );
}

function useInvoke(node: string, request: object) {
  const [once] = useState(() => new Once());
  return useMutation({
    mutationFn: () => {
      const body = request as Schemas["RunRequest"];
      return once.ask(body, (header) =>
        api.POST("/api/v1/nodes/{name}/run", { params: { path: { name: node }, header }, body }),
      );
    },
    onSuccess: () => once.done(),
  });
}

function Argument({
  name,
  type,
  value,
  error,
  onChange,
}: {
  name: string;
  type: string;
  value: string;
  error: string | undefined;
  onChange: (text: string) => void;
}) {
  if (type === "boolean") {
    return (
      <Switch
        label={name}
        description={type}
        checked={value === "true"}
        onChange={(event) => onChange(String(event.currentTarget.checked))}
      />
    );
  }
  return (
    <TextInput
      label={name}
      description={`${typeText(type)}${type.startsWith("[") ? ", with commas between" : ""}`}
      value={value}
      error={error}
      onChange={(event) => onChange(event.currentTarget.value)}
    />
  );
}

/** The output of the operation. `onDone` is called when it has ended. */
function Result({ id, onDone }: { id: number; onDone: () => unknown }) {
  const run = useQuery(runQuery(id));
  const list = useQuery({
    ...tasks({ run: String(id) }),
    refetchInterval: run.data?.state === "running" ? 2000 : false,
  });
  const task = list.data?.items[0];
  const isOver = task !== undefined && hasEnded(task.state);
  // biome-ignore lint/correctness/useExhaustiveDependencies: once, when it is over
  useEffect(() => {
    if (isOver) {
      void onDone();
    }
  }, [isOver]);
  return (
    <div className="stack" style={{ marginTop: 16 }}>
      <p className="quiet small">
        <Link className="link" to={`/runs/${id}`}>
          Run {id}
        </Link>
      </p>
      <Loaded query={list}>{() => task && <TaskTerminal task={task} search="" />}</Loaded>
    </div>
  );
}
