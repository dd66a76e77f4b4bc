import { Button, TagsInput, TextInput } from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { ApiError, api, fieldErrors, send } from "../../api/client";
import { sampleUsage, settings } from "../../api/queries";
import { useMay } from "../../api/rights";
import { usePrefs } from "../../app/prefs";
import { say } from "../../app/toast";
import { typedSpan } from "../../lib/typed/span";
import "../../components/form/form.css";
import type { Schemas } from "../../api/client";
import { Unsaved } from "../../components/editor/Unsaved";
import { Head, Loaded, Trouble } from "../../components/parts";
import { toPointer } from "../../lib/forms/pointer";
import { bytesText } from "../../lib/graphs/value";
import { pageAddress } from "../../lib/plane/basePath";
import { momentText } from "../../lib/time";
import { NotifyFields } from "./NotifyFields";

const WORDS: Record<string, { label: string; hint: string }> = {
  keep_raw: {
    label: "Raw samples are kept for",
    hint: "Every value as it was read, for detailed graphs. From 1 h to 10 years; more needs more disk.",
  },
  keep_five_minutes: {
    label: "Rollups of 5 minutes are kept for",
    hint: "Averages and extremes of each 5 minutes, once the raw samples are gone. At least as long as the raw samples.",
  },
  keep_hours: {
    label: "Rollups of an hour are kept for",
    hint: "Averages and extremes of each hour, for graphs of months and years. At least as long as the rollups of 5 minutes.",
  },
  keep_bytes: {
    label: "Disk space for samples on each peer",
    hint: "Such as 10GB or 500MiB. Above this limit, the oldest samples are deleted early. If empty, there is no limit.",
  },
  series_max: {
    label: "Maximum number of series",
    hint: "A million series take up to 4 GB of memory on each peer. If empty, 1572864.",
  },
  series_per_node: {
    label: "Maximum number of series of one counter or client on a host",
    hint: "Series that have ended do not count. If empty, 100000.",
  },
  keep_audit: {
    label: "The audit trail is kept for",
    hint: "The audit trail records what people and their programs did. From 1 day to 10 years. If its space runs out, old events are deleted earlier.",
  },
  stall_grace: {
    label: "A silent peer keeps its tasks for",
    hint: "After this time, other peers take over its tasks. From 10 s to 10 min; if empty, 40 s.",
  },
  public_url: {
    label: "Address of this page",
    hint: "Such as https://rscaler.example.com. Messages link to this address. If empty, messages have no links.",
  },
};

const SPANS = new Set(["keep_raw", "keep_five_minutes", "keep_hours", "keep_audit", "stall_grace", "repeat"]);
const COUNTS = new Set(["series_max", "series_per_node"]);

type Typed = string | string[] | Schemas["Escalation"];

/** A setting as the API takes it. What is no number stays text, so that the API names the mistake. */
function typedSetting(key: string, text: Typed): Typed | number | null {
  if (typeof text === "object" && "to" in text) {
    return text.to.length > 0 ? text : null;
  }
  if (COUNTS.has(key) && /^\s*\d+\s*$/.test(String(text))) {
    return Number(text);
  }
  return (SPANS.has(key) ? typedSpan(String(text)) : text) || null;
}

export function SettingsPage() {
  const query = useQuery(settings);
  const mayChange = useMay("admin");
  const { value, set, save, isOutdated } = useChanges();
  const taken = useTaken();
  const errors = fieldErrors(save.error);
  const isDirty = Object.keys(value).length > 0;
  return (
    <>
      <Head title="Settings" crumbs={[{ to: "/peers", text: "Control plane" }]} />
      <ComingDeletions version={query.data?.version} />
      <Loaded query={query}>
        {({ version, notify = [], raw_only = [], repeat, escalate, ...stored }) => (
          <form
            className="form"
            onSubmit={(event) => {
              event.preventDefault();
              save.mutate();
            }}
          >
            {Object.entries(WORDS).map(([key, { label, hint }]) => (
              <TextInput
                key={key}
                label={label}
                description={[hint, key === "keep_bytes" && taken].filter(Boolean).join(" ")}
                disabled={!mayChange}
                value={String(value[key] ?? stored[key as keyof typeof stored] ?? "")}
                error={errors.get(toPointer([key]))}
                onChange={(event) => set(key, event.currentTarget.value, version)}
              />
            ))}
            {mayChange && !(value["public_url"] ?? stored.public_url) && (
              <p>
                <button type="button" className="linkish" onClick={() => set("public_url", pageAddress(), version)}>
                  Use {pageAddress()}
                </button>
              </p>
            )}
            <TagsInput
              label="Counters without rollups"
              description="These counters keep only raw samples, and so take less disk space."
              disabled={!mayChange}
              value={[value["raw_only"] ?? raw_only].flat().map(String)}
              error={errors.get("/raw_only")}
              onChange={(names) => set("raw_only", names, version)}
            />
            <NotifyFields
              value={{ notify, repeat, escalate, ...value }}
              errors={errors}
              disabled={!mayChange}
              onChange={(key, next) => set(key, next, version)}
            />
            {isOutdated && (
              <div className="problem" role="alert">
                Somebody else has changed the settings meanwhile. Save again to replace what they set here.
              </div>
            )}
            {errors.size === 0 && !isOutdated && <Trouble error={save.error} />}
            {mayChange && (
              <div>
                <Button type="submit" variant="filled" size="sm" disabled={!isDirty} loading={save.isPending}>
                  Save
                </Button>
              </div>
            )}
            <Unsaved dirty={isDirty} />
          </form>
        )}
      </Loaded>
    </>
  );
}

/** What lowered settings will delete, while there is time to correct them. */
function ComingDeletions({ version }: { version: number | undefined }) {
  const warnings = useQuery({
    queryKey: ["settings", "warnings", version],
    queryFn: async () => (await api.GET("/api/v1/settings")).response.headers.get("warning") ?? "",
    refetchInterval: 60_000,
  });
  return [...(warnings.data ?? "").matchAll(/299 - "([^"]*)"/g)].map(([, text]) => (
    <div key={text} className="problem" role="status">
      Warning: {text}.
    </div>
  ));
}

/** How much the samples take now, and whether their limit has deleted some. */
function useTaken(): string | undefined {
  const usage = useQuery(sampleUsage).data;
  const { zone } = usePrefs();
  const cut = usage?.cut_before && `. Samples before ${momentText(Date.parse(usage.cut_before), zone)} were deleted`;
  return usage && `The samples take ${bytesText(usage.bytes)} now${cut ?? ""}.`;
}

/** The settings that were changed here and are not saved yet. */
function useChanges() {
  const query = useQuery(settings);
  const [value, setValue] = useState<Record<string, Typed>>({});
  // The version that was on the screen when the first field was changed.
  const [version, setVersion] = useState<number | null>(null);
  const isMoved = (problem: unknown) => problem instanceof ApiError && problem.status === 412;
  const save = useMutation({
    mutationFn: () => {
      const body = Object.fromEntries(Object.entries(value).map(([key, text]) => [key, typedSetting(key, text)]));
      return send("PATCH", "/api/v1/settings", body, { "if-match": `"${version}"` });
    },
    onSuccess: async () => {
      await query.refetch();
      setValue({});
      setVersion(null);
      say("The settings are saved.");
    },
    onError: async (problem) => {
      if (isMoved(problem)) {
        const now = await query.refetch();
        setVersion(now.data?.version ?? null);
      }
    },
  });
  return {
    value,
    set: (key: string, text: Typed, shown: number | undefined) => {
      setVersion(version ?? shown ?? null);
      setValue({ ...value, [key]: text });
    },
    save,
    isOutdated: isMoved(save.error),
  };
}
