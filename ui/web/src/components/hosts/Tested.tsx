import { useQuery } from "@tanstack/react-query";
import { useId } from "react";
import { Trouble } from "../parts";
import { testSaved } from "./connection";
import { TestResult } from "./TestResult";

/** Tests the connection to a saved host when it appears, and again after its key was trusted. */
export function Tested({ node }: { node: string }) {
  const test = useQuery({
    queryKey: ["connection-test", node, useId()],
    queryFn: () => testSaved(node),
    // The fingerprint must not change while somebody compares it in another window.
    staleTime: "static",
    gcTime: 0,
  });
  const again = () => void test.refetch();
  if (test.isFetching || test.isPending) {
    return (
      <p className="card pad quiet" role="status">
        Connecting to {node}…
      </p>
    );
  }
  return test.isError ? (
    <Trouble error={test.error} again={again} />
  ) : (
    <TestResult result={test.data} node={node} onTrusted={again} />
  );
}
