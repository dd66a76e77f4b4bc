import { Button } from "@mantine/core";
import type { ReactNode } from "react";
import { Link } from "react-router";
import { type Document, KINDS, type Kind } from "../../api/kinds";
import { useRights } from "../../api/rights";
import { HistoryButton } from "../../components/HistoryButton";
import { Empty, Head } from "../../components/parts";
import { placeOf } from "../../lib/navigation/menu";
import { listPath, scalingPath } from "../../lib/navigation/paths";
import { needToChange } from "../../lib/plane/rights";
import { MESSAGE_TYPES } from "../../lib/triggers/messages";
import { MENU } from "..";
import { TestMessage } from "./kinds/TestMessage";

/** The name under which the address has an object that is not created yet. */
export const NEW = "+new";

/** The way to the list of a kind: its entry in the menu, and the list itself if that has another name. */
export function crumbsOf(kind: Kind): { to: string; text: string }[] {
  const list = { to: listPath(kind), text: KINDS[kind].title };
  const entry = placeOf(MENU, `/admin/${KINDS[kind].path}`) ?? list;
  return entry.text === list.text ? [entry] : [entry, list];
}

export function ObjectHead({ kind, name, actions }: { kind: Kind; name: string; actions?: ReactNode }) {
  return <Head title={name === NEW ? `New ${KINDS[kind].one}` : name} crumbs={crumbsOf(kind)} actions={actions} />;
}

/** Takes the place of a kind that the person may not read. */
export function NotShown({ kind }: { kind: Kind }) {
  return (
    <>
      <Head title={KINDS[kind].title} crumbs={[{ to: "/admin", text: "All configuration" }]} />
      <Empty title="You cannot see who has access.">You need a role for all clusters.</Empty>
    </>
  );
}

const WITH_PAGE: Kind[] = ["cluster", "node", "trigger", "job", "schedule", "action", "project"];

/** Where else an object is seen or used, and how to copy it. */
export function ObjectLinks({ kind, object, isDirty }: { kind: Kind; object: Document; isDirty: boolean }) {
  const may = useRights();
  const name = encodeURIComponent(object.name);
  return (
    <>
      {WITH_PAGE.includes(kind) && (
        <LinkButton to={`/${kind === "node" ? "hosts" : KINDS[kind].path}/${name}`}>Its page</LinkButton>
      )}
      {kind === "scaling-policy" && <LinkButton to={scalingPath(String(object["cluster"]))}>Its page</LinkButton>}
      {kind === "action" && may("operator") && MESSAGE_TYPES.includes(String(object["type"])) && (
        <TestMessage name={object.name} isDirty={isDirty} />
      )}
      {kind === "action" && may("operator", "somewhere") && <LinkButton to={`/run?action=${name}`}>Run</LinkButton>}
      <HistoryButton kind={kind} name={object.name} />
      {may(...needToChange(kind)) && kind !== "token" && kind !== "secret" && (
        <LinkButton to={`/admin/${KINDS[kind].path}/${NEW}?copy=${name}`}>Copy</LinkButton>
      )}
    </>
  );
}

function LinkButton({ to, children }: { to: string; children: string }) {
  return (
    <Button component={Link} to={to}>
      {children}
    </Button>
  );
}
