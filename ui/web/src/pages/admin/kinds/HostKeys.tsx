import { Button } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { api, must, send } from "../../../api/client";
import { useMay } from "../../../api/rights";
import { sayProblem } from "../../../app/toast";
import { Confirm } from "../../../components/Confirm";
import { Tested } from "../../../components/hosts/Tested";
import { Empty, Loaded } from "../../../components/parts";

export function HostKeys({ name }: { name: string }) {
  const may = useMay("admin");
  const [asking, setAsking] = useState(false);
  const [tests, setTests] = useState(0);
  const query = useQuery({
    queryKey: ["host-keys", name],
    queryFn: () => must(api.GET("/api/v1/nodes/{name}/host-keys", { params: { path: { name } } })),
    staleTime: 0,
  });
  return (
    <Loaded query={query}>
      {({ keys }) => (
        <div className="stack">
          {keys.length === 0 ? (
            <Empty title="No key is recorded yet." />
          ) : (
            keys.map((key) => (
              <pre key={key} className="block" tabIndex={0}>
                {key}
              </pre>
            ))
          )}
          {tests > 0 && <Tested key={tests} node={name} />}
          {may && (
            <div className="row">
              <Button onClick={() => setTests(tests + 1)}>Ask the host for its key</Button>
              {keys.length > 0 && <Button onClick={() => setAsking(true)}>Forget these keys</Button>}
            </div>
          )}
          <Confirm
            open={asking}
            title={`Forget the host keys of ${name}?`}
            text="The next key that the host shows is trusted if the SSH profile accepts new keys. Do this only after the host was reinstalled."
            verb="Forget"
            onClose={() => setAsking(false)}
            onYes={async () => {
              await send("DELETE", `/api/v1/nodes/${encodeURIComponent(name)}/host-keys`).catch(sayProblem);
              setTests(0);
              await query.refetch();
            }}
          />
        </div>
      )}
    </Loaded>
  );
}
