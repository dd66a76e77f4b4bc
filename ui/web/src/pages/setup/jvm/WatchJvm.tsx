import { Button } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { Link, Navigate } from "react-router";
import { oneNode } from "../../../api/queries";
import { useMay } from "../../../api/rights";
import { useView } from "../../../components/graph/view";
import { Head, Loaded } from "../../../components/parts";
import { jvmPath } from "../../../lib/navigation/paths";
import { JvmGraphs } from "../../jmx/JvmGraphs";
import { Steps } from "../Steps";
import { Suggested } from "../Suggested";

/** The first graphs of a new JVM, and the triggers that most JVMs want. */
export function WatchJvm() {
  const { params } = useView();
  const node = params.get("node") ?? "";
  const jvm = params.get("jvm") ?? "";
  const host = useQuery({ ...oneNode(node), staleTime: 0 });
  const cluster = host.data?.cluster ?? "";
  const may = useMay("admin", { cluster });
  if (host.isSuccess && !host.isFetching && !host.data?.jvms?.includes(jvm)) {
    return <Navigate to="/" replace />;
  }
  return (
    <>
      <Head
        title={`Watch ${jvm} on ${node}`}
        crumbs={[{ to: "/", text: "Fleet" }]}
        actions={
          <Button component={Link} to={jvmPath({ node, jvm })}>
            Open the JVM
          </Button>
        }
      />
      <Steps of="jvm" at={2} />
      <Loaded query={host}>
        {() => (
          <>
            {may && cluster && <Suggested key={cluster} cluster={cluster} onlyJvms />}
            <JvmGraphs node={node} jvm={jvm} />
          </>
        )}
      </Loaded>
    </>
  );
}
