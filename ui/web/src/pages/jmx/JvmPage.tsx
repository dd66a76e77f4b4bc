import { Select } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { Link, useNavigate, useParams } from "react-router";
import { objects } from "../../api/queries";
import { useMay } from "../../api/rights";
import { suggestions } from "../../api/suggestions";
import { PlaceGraphs } from "../../components/graph/PlaceGraphs";
import { useView } from "../../components/graph/view";
import { useHostsAt } from "../../components/hosts/usePlace";
import { Empty, Head } from "../../components/parts";
import { Tabs } from "../../components/Tabs";
import { mbeansPath } from "../../lib/navigation/paths";
import { watchJvmPath } from "../../lib/setup/paths";
import { Browser } from "./Browser";
import { JvmGraphs } from "./JvmGraphs";
import "./JvmPage.css";

const TABS = [
  { key: "", text: "MBeans" },
  { key: "graphs", text: "Graphs" },
];

/** Says so if no message would be sent when the JVM dies. */
function Unwatched({ node, cluster, jvm }: { node: string; cluster: string; jvm: string }) {
  const may = useMay("admin", { cluster });
  const offers = useQuery({ ...suggestions(cluster), enabled: may }).data;
  return (
    offers?.some(({ id, present }) => id === "jvm-down" && !present) && (
      <p className="quiet">
        The trigger “JVM down” does not watch this JVM.{" "}
        <Link className="link" to={watchJvmPath({ node, jvm })}>
          See suggested triggers
        </Link>
      </p>
    )
  );
}

/** The MBeans of a JVM, with their values and operations, and its graphs. */
export function JvmPage() {
  const { node = "", jvm = "" } = useParams();
  const may = useMay("operator", { node });
  const nodes = useQuery(objects("node"));
  const { params, change } = useView();
  const isGraphs = params.get("view") === "graphs";
  const navigate = useNavigate();
  const here = nodes.data?.find((one) => one.name === node);
  const neighbours = useHostsAt({ cluster: here?.cluster }) ?? [];
  const others = neighbours.flatMap((one) => (one.jvms ?? []).map((name) => `${one.name} / ${name}`));
  const head = (
    <Head
      title={jvm}
      crumbs={[{ to: `/hosts/${encodeURIComponent(node)}`, text: node }]}
      actions={
        others.length > 1 && (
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
        )
      }
    />
  );
  const graphs = (
    <div className="stack">
      {here && <Unwatched node={node} cluster={here.cluster} jvm={jvm} />}
      <JvmGraphs node={node} jvm={jvm} />
      {here && <PlaceGraphs cluster={here.cluster} node={node} jvm={jvm} />}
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
          {here && <Link to={`/hosts/${encodeURIComponent(node)}?view=jvms`}>See the JVMs of {node}</Link>}
        </Empty>
      </>
    );
  }
  return (
    <>
      {head}
      <Tabs
        label="Views of this JVM"
        tabs={TABS}
        shown={isGraphs ? "graphs" : ""}
        onShow={(view) => change({ view }, true)}
      />
      {isGraphs ? graphs : <Browser key={`${node}/${jvm}`} place={{ node, jvm }} />}
    </>
  );
}
