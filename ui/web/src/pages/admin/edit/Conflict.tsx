import { Button } from "@mantine/core";
import { Table } from "../../../components/Table";
import type { Clash } from "../../../lib/forms/conflict";
import "./Conflict.css";

/** Somebody else has saved the object that is edited here: shows what they changed, and asks whose changes to keep. */
export function Conflict({
  clashes,
  isBroken,
  onKeep,
  onDiscard,
}: {
  clashes: Clash[];
  /** Whether the typed text is not a valid document, so that it cannot be merged yet. */
  isBroken: boolean;
  onKeep: () => void;
  onDiscard: () => void;
}) {
  return (
    <div className="problem stack" role="alert">
      <p>
        <strong>Somebody else has changed this object since you opened it.</strong> If you keep your changes, their
        changes stay in the fields that you have not edited.
      </p>
      {clashes.length > 0 && (
        <Table
          label="What somebody else has changed"
          items={clashes}
          id={(one) => one.field}
          columns={[
            { title: "Field", cell: (one) => one.field },
            { title: "Theirs", cell: (one) => <span className="long">{one.theirs}</span> },
            {
              title: "Yours",
              cell: (one) =>
                one.yours === null ? (
                  <span className="quiet">not changed</span>
                ) : (
                  <span className="long">{one.yours}</span>
                ),
            },
          ]}
        />
      )}
      <div className="row">
        <Button disabled={isBroken} title={isBroken ? "Correct the YAML first" : undefined} onClick={onKeep}>
          Keep your changes
        </Button>
        <Button onClick={onDiscard}>Discard your changes</Button>
      </div>
    </div>
  );
}
