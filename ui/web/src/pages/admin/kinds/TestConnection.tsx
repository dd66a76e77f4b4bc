import { Button, Select } from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { objects } from "../../../api/queries";
import { testDocument } from "../../../components/hosts/connection";
import { Tested } from "../../../components/hosts/Tested";

export { TestResult } from "../../../components/hosts/TestResult";

/** Tests the connection to a node with the values in its form, saved or not. */
export function useConnectionTest() {
  return useMutation({ mutationFn: (node: Record<string, unknown>) => testDocument(node) });
}

/** Tests a saved SSH or JVM profile with one of the hosts that use it. */
export function ProfileTest({ kind, profile }: { kind: "ssh-profile" | "jvm-profile"; profile: string }) {
  const nodes = (useQuery(objects("node")).data ?? []).filter((node) =>
    kind === "ssh-profile" ? node.ssh_profile === profile : node.jvms?.includes(profile),
  );
  const [chosen, setChosen] = useState<string | null>(null);
  const [tests, setTests] = useState(0);
  const node = chosen ?? nodes[0]?.name;
  if (node === undefined) {
    return <p className="quiet small">No host uses this profile yet, so there is nothing to test it with.</p>;
  }
  return (
    <div className="stack">
      <div className="row">
        <Select
          aria-label="Host to test it with"
          searchable
          allowDeselect={false}
          data={nodes.map((one) => one.name)}
          value={node}
          limit={100}
          onChange={(name) => {
            setChosen(name);
            setTests(0);
          }}
        />
        <Button onClick={() => setTests(tests + 1)}>Test connection</Button>
      </div>
      {tests > 0 && <Tested key={tests} node={node} />}
    </div>
  );
}
