import { Box } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import type { Schemas } from "../../api/client";
import { checks } from "../../api/queries";
import { actionsOf, GraphCard } from "../../components/graph/GraphCard";
import { GraphButtons } from "../../components/graph/GraphMenu";
import { NoGraph } from "../../components/graph/NoGraph";
import { useGraph } from "../../components/graph/useGraph";
import type { Context } from "../../components/graph/view";
import { useQueryString } from "../../components/hooks/useQueryString";
import { CheckList } from "../../components/hosts/CheckList";
import { Loaded } from "../../components/parts";
import { Tabs } from "../../components/Tabs";
import { CsvButton } from "./CsvButton";
import { SampleTable } from "./SampleTable";
import { Summary } from "./Summary";

const TABS = [
  { key: "summary", text: "Summary" },
  { key: "samples", text: "Samples" },
  { key: "outputs", text: "Last readings" },
];

/** One counter: its graph, its numbers, and what its script printed last. */
export function Focus({ counter, context }: { counter: Schemas["Counter"]; context: Context }) {
  const { params, change } = useQueryString();
  const graph = useGraph(counter, context, true);
  const { lines, labels, aligned, whole } = graph.shown;
  const tab = params.get("show") ?? "summary";
  return (
    <>
      <GraphCard counter={counter} context={context} big />
      <div className="row nowrap">
        <Tabs
          label="What is shown of it"
          tabs={TABS.filter(({ key }) => key !== "outputs" || counter.type !== "query")}
          shown={tab}
          onShow={(key) => change({ show: key === "summary" ? null : key }, true)}
        />
        <CsvButton
          name={`${counter.name}${context.agg === "rate" ? "-per-second" : ""}`}
          table={whole}
          disabled={lines.length === 0}
        />
        {/* On a phone, the menu of the graph has to do. */}
        <Box className="row nowrap" flex="none" visibleFrom="sm">
          <GraphButtons {...actionsOf(counter, context, graph.unit)} />
        </Box>{" "}
      </div>
      {tab === "summary" && <Summary counter={counter} context={context} graph={graph} />}
      {tab === "samples" && <SampleTable name={counter.name} unit={graph.unit} labels={labels} aligned={aligned} />}
      {tab === "outputs" && <CounterOutputs counter={counter.name} context={context} />}
    </>
  );
}

/** One counter with labels: how its last readings went, if it is read on hosts. */
export function LabelledFocus({ counter, context }: { counter: Schemas["Counter"]; context: Context }) {
  const items = useChecks(counter.name, context).data ?? [];
  return (
    <>
      <NoGraph counters={[counter]} range={context.range} />
      {items.length > 0 && <CheckList items={items} />}
    </>
  );
}

function CounterOutputs({ counter, context }: { counter: string; context: Context }) {
  return <Loaded query={useChecks(counter, context)}>{(items) => <CheckList items={items} />}</Loaded>;
}

function useChecks(counter: string, { cluster, node }: Context) {
  return useQuery({
    ...checks({ counter, cluster }),
    select: (items) => items.filter((check) => !node || check.node === node),
  });
}
