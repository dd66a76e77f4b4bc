import { useQueryString } from "../../components/hooks/useQueryString";
import { Tabs } from "../../components/Tabs";

const TABS = [
  { key: "query", text: "Query" },
  { key: "counters", text: "By counter" },
];

/** The two ways to explore. The address keeps the choices of both. If it has no query yet, it gets `first`. */
export function Modes({ shown, first }: { shown: "query" | "counters"; first?: string | undefined }) {
  const { params, change } = useQueryString();
  const begun: Record<string, string> = first && !params.getAll("q").some(Boolean) ? { q: first } : {};
  return (
    <Tabs
      label="How to explore"
      tabs={TABS}
      shown={shown}
      onShow={(tab) => tab !== shown && change({ tab, show: null, ...begun })}
    />
  );
}
