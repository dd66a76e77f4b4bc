import { Select, TextInput } from "@mantine/core";
import { useOwnClusters } from "../../../api/dashboards";
import { SpanField } from "../../../components/form/SpanField";
import { nameFor } from "../../../lib/dashboards/edit";
import { bind } from "./inputs";
import type { Draft } from "./useDraft";

export function Settings({ draft, isNew }: { draft: Draft; isNew: boolean }) {
  const field = bind(draft.value, (next) => draft.set(next, "settings"));
  const { names, first } = useOwnClusters();
  return (
    <div className="stack board-settings">
      <TextInput
        label="Name"
        description="For its address and the command line. You cannot change it later."
        placeholder={nameFor(draft.value.title ?? "", [])}
        disabled={!isNew}
        {...field.text("name")}
      />
      <TextInput label="Description" {...field.text("description")} />
      <SpanField
        label="Time range"
        description="How far it looks back when it is opened."
        placeholder="1h"
        {...field.value("range", "")}
      />
      <Select
        label="Cluster"
        description="Only people with a role for this cluster see it, and its admins may change it. It does not filter the queries."
        placeholder="None: everybody sees it"
        searchable
        clearable={!first}
        data={names}
        {...field.value("cluster", first ?? null)}
      />
    </div>
  );
}
