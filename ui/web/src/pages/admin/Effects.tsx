import type { Schemas } from "../../api/client";
import { Table } from "../../components/Table";
import { placeText } from "../../lib/forms/fieldNames";

/** What an apply or an undo would do to each object. */
export function Effects({ changes }: { changes: Schemas["Applied"][] }) {
  return (
    <Table
      label="What would change"
      items={changes}
      id={(one) => `${one.kind}/${one.name}`}
      columns={[
        { title: "Object", cell: (one) => `${one.kind} ${one.name}` },
        { title: "Effect", tight: true, cell: (one) => one.effect },
        { title: "Fields", cell: (one) => (one.diff ?? []).map((diff) => placeText(diff.pointer)).join(", ") },
      ]}
    />
  );
}
