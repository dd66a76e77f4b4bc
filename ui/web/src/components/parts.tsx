import type { UseQueryResult } from "@tanstack/react-query";
import { createContext, type ReactNode, use, useEffect } from "react";
import { Link } from "react-router";
import { ApiError } from "../api/client";
import { useNow, usePrefs } from "../app/prefs";
import { placeText } from "../lib/forms/fieldNames";
import { inPageWords } from "../lib/plane/commands";
import { problemText } from "../lib/plane/problem";
import { agoText, clockText, fullText, momentText } from "../lib/time";
import { type Tone, toneOf } from "../lib/tone";
import "./parts.css";

/** What each page shows below its heading. */
export const BelowHead = createContext<ReactNode>(null);

/** The title of a page, with the pages above it and its main buttons. */
export function Head({
  crumbs = [],
  title,
  children,
  actions,
}: {
  crumbs?: { to: string; text: string }[];
  title: string;
  children?: ReactNode;
  actions?: ReactNode;
}) {
  useEffect(() => {
    document.title = `${title} · rscaler`;
  }, [title]);
  return (
    <>
      <div className="head">
        <h1>
          {crumbs.map((crumb) => (
            <Link key={crumb.to + crumb.text} to={crumb.to} className="crumb">
              {crumb.text}
            </Link>
          ))}
          <span>{title}</span>
          {children}
        </h1>
        {actions && <div className="actions">{actions}</div>}
      </div>
      {use(BelowHead)}
    </>
  );
}

export function Section({
  title,
  more,
  children,
  id,
}: {
  title: ReactNode;
  more?: ReactNode;
  children: ReactNode;
  id?: string;
}) {
  return (
    <section id={id}>
      <div className="title">
        <h2>{title}</h2>
        {more}
      </div>
      {children}
    </section>
  );
}

export function Empty({ title, children }: { title: string; children?: ReactNode }) {
  return (
    <div className="empty">
      <strong>{title}</strong>
      {children && <div className="prose">{children}</div>}
    </div>
  );
}

export function Wait({ lines = 3, chart = false }: { lines?: number; chart?: boolean }) {
  return (
    <div className={chart ? "wait chart" : "wait"} role="status" aria-label="Loading">
      {Array.from({ length: lines }, (_, at) => (
        // biome-ignore lint/suspicious/noArrayIndexKey: they are all alike
        <span key={at} style={{ width: chart ? "100%" : `${92 - ((at * 23) % 45)}%` }} />
      ))}
    </div>
  );
}

/** Says why a request has failed. It shows nothing without an `error`. */
export function Trouble({ error, again }: { error: unknown; again?: () => void }) {
  if (!error) {
    return null;
  }
  const problem = error instanceof ApiError ? error : null;
  const fields = problem?.fields ?? [];
  const text = problem ? problemText(problem) : error instanceof Error ? error.message : String(error);
  // The summary of the API repeats what is wrong with the first field.
  const isRepeated = fields[0] !== undefined && text.includes(fields[0].detail);
  return (
    <div className="problem" role="alert">
      {!isRepeated && (
        <p>
          <Words text={text} />
        </p>
      )}
      {fields.map((field) => (
        <p key={field.pointer + field.detail}>
          {field.pointer && <strong>{placeText(field.pointer)}: </strong>}
          <Words text={field.detail} />
        </p>
      ))}
      <p className="quiet small">
        {problem?.requestId && `request ${problem.requestId}`}
        {again && (
          <>
            {" "}
            <button type="button" className="linkish" onClick={again}>
              Try again
            </button>
          </>
        )}
      </p>
    </div>
  );
}

/** Shows the data of a query. Until there is any, it shows that the query is loading, or why it failed. */
export function Loaded<T>({
  query,
  children,
  lines,
}: {
  query: Pick<UseQueryResult<T>, "data" | "isError" | "error" | "refetch">;
  children: (data: T) => ReactNode;
  lines?: number;
}) {
  return query.data === undefined ? <NotLoaded query={query} lines={lines ?? 3} /> : children(query.data);
}

/** Stands in for data that is missing: it shows why `query` has failed, or else that the data is loading. */
export function NotLoaded({
  query,
  ...placeholder
}: { query: Pick<UseQueryResult, "error" | "refetch"> | undefined } & Parameters<typeof Wait>[0]) {
  return query?.error ? <Trouble error={query.error} again={() => void query.refetch()} /> : <Wait {...placeholder} />;
}

export function Badge({ state, text, bare }: { state: string; text?: ReactNode; bare?: boolean }) {
  return (
    <span className={`badge tone-${toneOf(state)}${bare ? " bare" : ""}`}>{text ?? state.replaceAll("-", " ")}</span>
  );
}

/** A moment: how long ago it was, or its clock time. The tooltip has the full date. */
export function When({ at, as = "ago" }: { at: string | number | null | undefined; as?: "ago" | "moment" | "clock" }) {
  const { zone } = usePrefs();
  // `useNow` lags behind by some seconds: without the clock a new moment would lie in the future.
  const now = Math.max(useNow(as === "ago" ? 5000 : 3_600_000), Date.now());
  if (at === null || at === undefined) {
    return <span className="quiet">–</span>;
  }
  const ms = typeof at === "number" ? at : Date.parse(at);
  const text = as === "ago" ? agoText(ms, now) : as === "clock" ? clockText(ms, zone) : momentText(ms, zone, now);
  return (
    <time className="num" dateTime={new Date(ms).toISOString()} title={fullText(ms, zone)}>
      {text}
    </time>
  );
}

/** A bar that shows how much is done. `bad` is the part that failed, drawn at the end. */
export function Meter({
  part,
  bad = 0,
  tone = "busy",
  label,
}: {
  part: number;
  bad?: number;
  tone?: Tone;
  label: string;
}) {
  const percent = Math.round(Math.max(0, Math.min(1, part)) * 100);
  return (
    <span
      className={`meter tone-${tone}${bad > 0 ? " split" : ""}`}
      role="meter"
      aria-label={label}
      aria-valuenow={percent}
      aria-valuemin={0}
      aria-valuemax={100}
    >
      <span style={{ width: `${Math.max(0, percent - bad * 100)}%` }} />
      {bad > 0 && <span className="tone-firing" style={{ width: `${bad * 100}%` }} />}
    </span>
  );
}

/** A text of the API. Names between backticks are shown as code, and commands give way to the buttons of the page. */
export function Words({ text }: { text: string }) {
  return inPageWords(text)
    .split("`")
    .map((part, index) =>
      index % 2 === 1 ? (
        // biome-ignore lint/suspicious/noArrayIndexKey: the parts of a text do not move
        <code key={index}>{part}</code>
      ) : (
        part
      ),
    );
}

/** A text of the API as the `error` of an input. It is `undefined` without a text, so that the input is not marked. */
export function errorWords(text: string | null | undefined): ReactNode {
  return text ? <Words text={text} /> : undefined;
}

/** What is wrong with a part of a form that is not a single input. It shows nothing without an `error`. */
export function FieldError({ error }: { error: ReactNode }) {
  return error ? <p className="field-error">{error}</p> : null;
}

/** Lets the browser save a text or other content as a file. */
export function download(name: string, content: string | Blob, type = "text/plain"): void {
  const url = URL.createObjectURL(new Blob([content], { type }));
  const link = document.createElement("a");
  link.href = url;
  link.download = name;
  link.click();
  setTimeout(() => URL.revokeObjectURL(url), 1000);
}
