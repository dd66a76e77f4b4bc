import type { ComponentType } from "react";
import { useSearchParams } from "react-router";
import { useMay } from "../../../api/rights";
import { Confirm } from "../../../components/Confirm";
import { Unsaved } from "../../../components/editor/Unsaved";
import { HostCauses } from "../../../components/hosts/HostCauses";
import { type Tab, Tabs } from "../../../components/Tabs";
import { needToChange } from "../../../lib/plane/rights";
import { mayBeFabfile } from "../../../lib/runs/fabfile";
import { CheckProfile } from "../../scaling/CheckProfile";
import { DeleteButton } from "../DeleteButton";
import { FabricTasks } from "../kinds/FabricTasks";
import { HostKeys } from "../kinds/HostKeys";
import { NewToken } from "../kinds/NewToken";
import { ProfileTest } from "../kinds/TestConnection";
import { TryCounter } from "../kinds/TryCounter";
import { Versions } from "../kinds/Versions";
import { NextSteps } from "../NextSteps";
import { ObjectHead, ObjectLinks } from "../ObjectHead";
import { type FormProps, ObjectForm } from "./ObjectForm";
import type { Edited } from "./useEdit";
import { useObjectForm } from "./useObjectForm";
import { YamlEditor } from "./YamlEditor";

export interface EditorProps {
  edited: Edited;
  onDelete: (isGone: boolean) => void;
  Form?: ComponentType<FormProps> | undefined;
}

/** Shows an object, stored or new, and changes it as a form or as YAML. */
export function ObjectEditor({ edited, onDelete, Form = ObjectForm }: EditorProps) {
  const { kind, name, saved } = edited;
  const mayChange = useMay(...needToChange(kind, saved));
  const [params, setParams] = useSearchParams();
  const view = params.get("view") ?? (mayChange ? "form" : "yaml");
  const form = useObjectForm(edited);
  const { isBroken, isDirty, version } = form.edit;
  const { question, agree, close } = form.sizeCheck;
  const tabs: Tab[] = [
    {
      key: "form",
      text: "Form",
      // The form cannot show an invalid text, and its next change would replace it.
      ...(isBroken ? { disabled: true, title: "Correct the YAML first, or undo your changes" } : {}),
    },
    { key: "yaml", text: "YAML" },
    ...(kind === "file" && saved ? [{ key: "versions", text: "Versions" }] : []),
    ...(kind === "file" && mayBeFabfile(name, saved?.["content"]) ? [{ key: "tasks", text: "Fabric tasks" }] : []),
    ...(kind === "node" && saved ? [{ key: "keys", text: "Host keys" }] : []),
  ];
  const editor =
    view === "form" ? (
      <Form edited={edited} form={form} />
    ) : (
      view === "yaml" && <YamlEditor edited={edited} form={form} />
    );
  return (
    <>
      <ObjectHead
        kind={kind}
        name={name}
        actions={
          saved && (
            <>
              <ObjectLinks kind={kind} object={saved} isDirty={isDirty} />
              {mayChange && <DeleteButton kind={kind} name={name} version={version} onDelete={onDelete} />}
            </>
          )
        }
      />
      {saved && <NextSteps kind={kind} object={saved} />}
      {(kind === "machine-profile" || kind === "ec2-profile") && saved && mayChange && (
        <CheckProfile key={version} source={`${kind}/${name}`} />
      )}
      {kind === "node" && saved && <HostCauses cluster={String(saved["cluster"])} node={name} />}
      <Tabs
        label="How it is shown"
        tabs={mayChange ? tabs : tabs.slice(1)}
        shown={view}
        onShow={(next) => setParams(next === "form" ? {} : { view: next }, { replace: true })}
      />
      {kind === "counter" && mayChange ? (
        <div className="with-trial">
          {editor}
          {!isBroken && <TryCounter counter={form.edit.value} />}
        </div>
      ) : (
        editor
      )}
      {view === "form" && (kind === "ssh-profile" || kind === "jvm-profile") && saved && !isDirty && (
        <ProfileTest kind={kind} profile={name} />
      )}
      {view === "versions" && <Versions name={name} />}
      {view === "tasks" && <FabricTasks name={name} />}
      {view === "keys" && <HostKeys name={name} />}
      {question && <Confirm open {...question} onYes={agree} onClose={close} />}
      <Unsaved dirty={isDirty} />
      <NewToken document={form.save.data} />
    </>
  );
}
