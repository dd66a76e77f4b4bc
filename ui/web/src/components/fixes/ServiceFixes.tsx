import { Button } from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { Link } from "react-router";
import { client, objects } from "../../api/queries";
import { useMay } from "../../api/rights";
import { type Service, servicesOn } from "../../api/services";
import { acceptSuggestions } from "../../api/suggestions";
import { sayProblem } from "../../app/toast";
import { objectName, type Trouble } from "../../lib/incidents/troubles";
import { CONNECTION_BUTTON, PACK_BUTTON, PACK_IS_MISSING } from "../../lib/plane/commands";
import { serverFormPath } from "../../lib/setup/server";
import { Grant } from "./Grant";

/** The buttons for the server that a failing reading is about. One counter reads all servers of its pack on a host. */
export default function FixServer({ trouble }: { trouble: Trouble }) {
  const services = useQuery(servicesOn(String(trouble.node))).data ?? [];
  const failing = services.filter(({ counter, reason }) => reason && counter === objectName(trouble));
  const service = failing.find(({ reason }) => trouble.message.includes(String(reason))) ?? failing[0];
  return service && <ServiceFixes service={service} />;
}

/** A button for each way to make a service readable that the person may use. */
export function ServiceFixes({ service }: { service: Service }) {
  const { node, cluster, reason, grant } = service;
  const mayEdit = useMay("admin", { cluster });
  const mayRun = useMay("operator", { node });
  const entries = useQuery(objects("cluster")).data?.find(({ name }) => name === cluster)?.services ?? [];
  const [isGranting, setGranting] = useState(false);
  const setUpPack = useMutation({
    mutationFn: () => acceptSuggestions(cluster, [service.pack]),
    onSuccess: () => client.invalidateQueries(servicesOn(node)),
    onError: sayProblem,
  });
  const formPath = serverFormPath(service, entries);
  return (
    <>
      {grant && mayRun && (
        <Button size="xs" onClick={() => setGranting(true)}>
          Grant…
        </Button>
      )}
      {mayEdit && PACK_IS_MISSING.test(reason ?? "") && (
        <Button size="xs" loading={setUpPack.isPending} onClick={() => setUpPack.mutate()}>
          {PACK_BUTTON}
        </Button>
      )}
      {mayEdit && formPath && (
        <Button size="xs" component={Link} to={formPath}>
          {CONNECTION_BUTTON}
        </Button>
      )}
      {isGranting && <Grant service={service} onClose={() => setGranting(false)} />}
    </>
  );
}
