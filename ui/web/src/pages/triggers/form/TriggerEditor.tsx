import { useQuery } from "@tanstack/react-query";
import { objects } from "../../../api/queries";
import { useMay } from "../../../api/rights";
import { Unsaved } from "../../../components/editor/Unsaved";
import { useQueryString } from "../../../components/hooks/useQueryString";
import { Head, Loaded } from "../../../components/parts";
import { NoHosts } from "../../../components/runs/NoHosts";
import { Tabs } from "../../../components/Tabs";
import { needToChange } from "../../../lib/plane/rights";
import { DeleteButton } from "../../admin/DeleteButton";
import type { EditorProps } from "../../admin/edit/ObjectEditor";
import { YamlEditor } from "../../admin/edit/YamlEditor";
import { ObjectLinks } from "../../admin/ObjectHead";
import { ObjectLoader } from "../../admin/ObjectPage";
import { TriggerForm } from "./TriggerForm";
import { useTriggerForm } from "./useTriggerForm";

/** The page on which a trigger is made or changed. */
export function TriggerEditor() {
  const clusters = useQuery(objects("cluster"));
  const counters = useQuery(objects("counter"));
  return (
    <Loaded query={clusters} lines={6}>
      {() => (
        <Loaded query={counters} lines={6}>
          {() => <ObjectLoader kind="trigger" Editor={Editor} />}
        </Loaded>
      )}
    </Loaded>
  );
}

function Editor({ edited, onDelete }: EditorProps) {
  const { name, saved } = edited;
  const form = useTriggerForm(edited);
  const mayChange = useMay(...needToChange("trigger", saved));
  const { params, change } = useQueryString();
  const view = mayChange && params.get("view") !== "yaml" ? "form" : "yaml";
  const broken = form.edit.isBroken && { disabled: true, title: "Correct the YAML first, or undo your changes" };
  return (
    <>
      <Head
        title={saved ? name : "New trigger"}
        crumbs={[{ to: "/triggers", text: "Triggers" }]}
        actions={
          saved && (
            <>
              <ObjectLinks kind="trigger" object={saved} isDirty={form.isDirty} />
              {mayChange && <DeleteButton kind="trigger" name={name} version={form.edit.version} onDelete={onDelete} />}
            </>
          )
        }
      />
      <NoHosts />
      <Tabs
        label="How it is shown"
        tabs={[...(mayChange ? [{ key: "form", text: "Form", ...broken }] : []), { key: "yaml", text: "YAML" }]}
        shown={view}
        onShow={(next) => change({ view: next === "yaml" ? next : null }, true)}
      />
      {view === "form" ? <TriggerForm form={form} /> : <YamlEditor edited={form.edited} form={form} />}
      <Unsaved dirty={form.isDirty} />
    </>
  );
}
