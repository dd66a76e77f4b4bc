import { useQuery } from "@tanstack/react-query";
import { type ComponentType, useMemo, useState } from "react";
import { useLocation, useParams, useSearchParams } from "react-router";
import { ApiError } from "../../api/client";
import { KINDS, type Kind, kindOfPath, writable } from "../../api/kinds";
import { description, object } from "../../api/queries";
import { useRights } from "../../api/rights";
import { Empty, Trouble, Wait } from "../../components/parts";
import { withFab } from "../../lib/forms/fab";
import { neededAtFirst } from "../../lib/forms/missing";
import { blank, fieldsOf, isKept } from "../../lib/forms/schema";
import { withHints } from "../../lib/hints";
import { needToChange, needToRead } from "../../lib/plane/rights";
import { type EditorProps, ObjectEditor } from "./edit/ObjectEditor";
import { NEW, NotShown, ObjectHead } from "./ObjectHead";

/** The page of an object. A kind with a route of its own names itself, and may bring its own form. */
export function ObjectPage({ kind, Form }: { kind?: Kind; Form?: EditorProps["Form"] }) {
  const path = useParams().kind;
  return <ObjectLoader kind={kind ?? kindOfPath(path)} Editor={ObjectEditor} Form={Form} />;
}

/** Reads an object and the description of its kind, and opens it in an editor. */
export function ObjectLoader({
  kind,
  Editor,
  Form,
}: {
  kind: Kind | null;
  Editor: ComponentType<EditorProps>;
  Form?: EditorProps["Form"];
}) {
  const { name = "" } = useParams();
  const isNew = name === NEW;
  const may = useRights();
  const mayRead = kind !== null && may(...needToRead(kind));
  const [params] = useSearchParams();
  const copyOf = params.get("copy");
  // Another page may have filled in some fields.
  const given = (useLocation().state as { start?: Record<string, unknown> } | null)?.start;
  const wanted = isNew ? copyOf : name;
  // An object that is being deleted is not read again, though the peer reports that it has changed.
  const [deleted, setDeleted] = useState<string | null>(null);
  const enabled = mayRead && wanted !== null && (isNew || deleted !== name);
  const query = useQuery({ ...object(kind ?? "cluster", wanted ?? ""), enabled });
  const schema = useQuery(description);
  const preset = useMemo(() => (isNew && kind === "maintenance-window" ? { from: thisSecond() } : {}), [isNew, kind]);
  if (!kind) {
    return <Empty title="There is no such kind of object." />;
  }
  if (!mayRead) {
    return <NotShown kind={kind} />;
  }
  const info = KINDS[kind];
  // If a later request fails, the form stays with what was typed into it.
  const failed = (!query.data && query.error) || (!schema.data && schema.error) || null;
  if (!schema.data || (wanted !== null && !query.data)) {
    return (
      <>
        <ObjectHead kind={kind} name={name} />
        {failed instanceof ApiError && failed.status === 404 ? (
          <Empty title={`There is no ${info.one} ${name}. It may have been deleted.`} />
        ) : failed ? (
          <Trouble error={failed} />
        ) : (
          <Wait lines={6} />
        )}
      </>
    );
  }
  const [right, where] = needToChange(kind);
  if (isNew && !may(right, where)) {
    return (
      <>
        <ObjectHead kind={kind} name={name} />
        <Empty title="You can see the configuration, but not change it.">
          You need {right === "secrets" ? "the right to set secrets" : `the role ${right}`}
          {where === "everywhere" && may(right, "somewhere") && " for all clusters"}.
        </Empty>
      </>
    );
  }
  const all = schema.data.components.schemas;
  const known = withHints(kind, fieldsOf(all[info.schema] ?? {}, all));
  const fields = isNew ? neededAtFirst(kind, known) : known;
  const saved = query.data && writable(query.data);
  // A copy gets neither the name nor the credentials, which cannot be read.
  const copied = isNew && saved && Object.entries(saved).filter(([key, value]) => key !== "name" && !isKept(value));
  const original = copied ? Object.fromEntries(copied) : (saved ?? { ...blank(fields), ...preset });
  const start = saved ? original : { ...original, ...(kind === "action" && given ? withFab(given) : given) };
  return (
    <Editor
      Form={Form}
      key={`${kind}/${name}`}
      edited={{ kind, name, fields, start, original, saved: isNew ? undefined : query.data }}
      onDelete={(isGone) => setDeleted(isGone ? name : null)}
    />
  );
}

function thisSecond(): string {
  return new Date(Math.floor(Date.now() / 1000) * 1000).toISOString();
}
