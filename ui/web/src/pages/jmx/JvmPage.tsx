import { Button, Select } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { Link, useNavigate, useParams } from "react-router";
import { checks, objects } from "../../api/queries";
import { useMay } from "../../api/rights";
import { BuiltIn } from "../../components/dashboard/BuiltIn";
import { RangeBar } from "../../components/graph/RangeBar";
import { useView } from "../../components/graph/view";
import { Icon } from "../../components/Icon";
import { Empty, Head } from "../../components/parts";
import { Tabs } from "../../components/Tabs";
import { jvmGraphsPath, mbeansPath } from "../../lib/navigation/paths";
import { Browser } from "./Browser";
import "./JvmPage.css";

const TABS = [
  { key: "", text: "MBeans" },
  { key: "graphs", text: "Graphs" },
];

/** Why the graphs of a JVM are empty or have ended. */
function Troubles({ node, jvm }: { node: string; jvm: string }) {
  const failing = useQuery(checks({ node, failing: "true" })).data ?? [];
  const told = failing.map((one) => one.failure?.detail ?? one.warning ?? "");
  const first = told.find((text) => text.includes(`jvm \`${jvm}\``));
  return first === undefined ? null : (
    <p className="notice" role="status">
      The last reading had trouble: {first}
    </p>
  );
}

/** The MBeans of a JVM, with their values and operations, and its graphs. */
export function JvmPage() {
  const { node = "", jvm = "" } = useParams();
  const may = useMay("operator", { node });
  const nodes = useQuery(objects("node"));
  const { params, range, refresh, change } = useView();
  const isGraphs = params.get("view") === "graphs";
  const navigate = useNavigate();
  const here = nodes.data?.find((one) => one.name === node);
  const others = (nodes.data ?? [])
    .filter((one) => one.cluster === here?.cluster)
    .flatMap((one) => (one.jvms ?? []).map((name) => `${one.name} / ${name}`));
  const head = (
    <Head
      title={jvm}
      crumbs={[{ to: `/hosts/${encodeURIComponent(node)}`, text: node }]}
      actions={
        <>
          {others.length > 1 && (
            <Select
              size="xs"
              w={190}
              aria-label="JVM"
              searchable
              limit={100}
              data={others}
              value={`${node} / ${jvm}`}
              onChange={(value) => {
                const [other = "", its = ""] = (value ?? "").split(" / ");
                void navigate(mbeansPath({ node: other, jvm: its }) + (isGraphs ? `?${params}` : ""));
              }}
            />
          )}
          <Button component={Link} to={jvmGraphsPath({ node, jvm })} leftSection={<Icon name="monitor" size={14} />}>
            Explore
          </Button>
        </>
      }
    />
  );
  const graphs = (
    <div className="stack">
      <Troubles node={node} jvm={jvm} />
      <RangeBar range={range} refresh={refresh} change={change} />
      <BuiltIn name="jvm" values={{ node, jvm }} />
    </div>
  );
  if (!may) {
    return (
      <>
        {head}
        <Empty title="You can see the graphs of this JVM, but not its MBeans.">
          MBeans may contain passwords, so this takes the role of an operator.
        </Empty>
        {graphs}
      </>
    );
  }
  if (nodes.data && !here?.jvms?.includes(jvm)) {
    return (
      <>
        {head}
        <Empty title={here ? `There is no JVM ${jvm} on ${node}.` : `There is no host ${node}.`}>
          The JVMs of a host are named in its field “JVMs”, each by its profile.
        </Empty>
      </>
    );
  }
  return (
    <>
      {head}
      <Tabs
        label="What is shown of it"
        tabs={TABS}
        shown={isGraphs ? "graphs" : ""}
        onShow={(view) => change({ view }, true)}
      />
      {isGraphs ? graphs : <Browser key={`${node}/${jvm}`} place={{ node, jvm }} />}
    </>
  );
}
