import { SegmentedControl, Select, Switch, Textarea } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { objects } from "../../../api/queries";
import { TypedAhead } from "../../../app/TypedAhead";
import { Definition } from "../../../components/runs/Definition";
import type { Wanted } from "../../../lib/runs/newRun";
import { earlierCommands } from "./earlier";
import type { Part } from "./part";

/** Takes a command, or lets an action be chosen. */
export function What({ wanted, set, wrong }: Part) {
  const actions = useQuery(objects("action")).data ?? [];
  const action = wanted.kind === "action" && actions.find(({ name }) => name === wanted.action);
  const earlier = earlierCommands();
  return (
    <>
      <div className="bar">
        <SegmentedControl
          size="xs"
          aria-label="What"
          data={[
            { value: "command", label: "A command" },
            { value: "action", label: "An action" },
          ]}
          value={wanted.kind}
          onChange={(value) => set({ kind: value as Wanted["kind"] })}
        />
        {wanted.kind === "command" && earlier.length > 0 && (
          <Select
            size="xs"
            style={{ flex: 1 }}
            aria-label="Earlier commands"
            placeholder="Earlier commands"
            data={earlier}
            value={null}
            onChange={(value) => value && set({ command: value })}
          />
        )}
      </div>
      {wanted.kind === "command" ? (
        <Command wanted={wanted} set={set} wrong={wrong} />
      ) : (
        <Select
          aria-label="Action"
          placeholder="Choose an action"
          searchable
          data={actions.map(({ name }) => name)}
          value={wanted.action || null}
          error={wrong("action")}
          onChange={(value) => set({ action: value ?? "", values: {} })}
        />
      )}
      {/* Its parameters have inputs below. */}
      {action && <Definition action={{ ...action, parameters: [] }} />}
    </>
  );
}

function Command({ wanted, set, wrong }: Part) {
  const goesOn = wanted.command.trim().includes("\n") && !/^(#!|set -\w*e)/m.test(wanted.command);
  return (
    <>
      <TypedAhead give={(text) => set({ command: wanted.command + text })} />
      <Textarea
        id="command"
        aria-label="Command"
        autoFocus
        placeholder="uptime"
        autosize
        minRows={4}
        maxRows={18}
        styles={{ input: { fontFamily: "var(--mono)" } }}
        description={goesOn && "A line that fails does not stop the next one, unless you begin with set -e."}
        inputWrapperOrder={["input", "description", "error"]}
        value={wanted.command}
        error={wrong("command")}
        onChange={(event) => set({ command: event.currentTarget.value })}
        onKeyDown={(event) => {
          if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) {
            event.currentTarget.form?.requestSubmit();
          }
        }}
      />
      <Switch
        label="As root, by sudo"
        checked={wanted.sudo}
        onChange={(event) => set({ sudo: event.currentTarget.checked })}
      />
    </>
  );
}
