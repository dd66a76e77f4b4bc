import { Button } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { Link, useSearchParams } from "react-router";
import type { Schemas } from "../../../api/client";
import { objects } from "../../../api/queries";
import { useMay } from "../../../api/rights";
import { Empty, Head, Loaded, Trouble } from "../../../components/parts";
import { plural } from "../../../lib/graphs/value";
import { CLUSTER, chosenHosts, type JvmForm, jvmErrors, type Profile } from "../../../lib/setup/jvm";
import { ADD_HOSTS } from "../../../lib/setup/paths";
import { Steps } from "../Steps";
import { Fields } from "./Fields";
import { Flags } from "./Flags";
import { Results } from "./Results";
import { Save } from "./Save";
import { useJvmTest } from "./useJvmTest";

/** From a port or a process to a JVM that is watched. Nothing is saved before the JVM has answered. */
export function AddJvm() {
  const may = useMay("admin");
  const nodes = useQuery(objects("node"));
  const profiles = useQuery({ ...objects("jvm-profile"), enabled: may });
  return (
    <>
      <Head title="Add a JVM" crumbs={[{ to: "/", text: "Fleet" }]} />
      {!may ? (
        <Empty title="Only admins of everything can test and add JVMs." />
      ) : nodes.data?.length === 0 ? (
        <Empty title="A JVM runs on a host, and there are no hosts yet.">
          <Link to={ADD_HOSTS}>Add hosts first</Link>
        </Empty>
      ) : (
        <Loaded query={nodes}>
          {(all) => <Loaded query={profiles}>{(stored) => <Guide nodes={all} profiles={stored} />}</Loaded>}
        </Loaded>
      )}
    </>
  );
}

function Guide({ nodes, profiles }: { nodes: Schemas["Node"][]; profiles: Profile[] }) {
  const [params] = useSearchParams();
  const [form, setForm] = useState<JvmForm>({
    profile: params.get("profile"),
    address: "",
    process: params.get("process"),
    places: [...params.getAll("node"), ...params.getAll("cluster").map((cluster) => CLUSTER + cluster)],
    transport: "auto",
    user: "",
    password: "",
    tls: false,
    certificates: "",
  });
  const [wasSent, setSent] = useState(false);
  const test = useJvmTest();
  const hosts = chosenHosts(form, nodes);
  const errors = jvmErrors(form, hosts, profiles);
  const found = test.rows.filter((row) => row.stage === "found");
  const isTesting = test.rows.some(({ stage }) => stage === "testing");
  const codes = test.rows.flatMap((row) => (row.stage === "failed" ? row.tries.map(({ test }) => test.code) : null));
  const canSave = found.length > 0 && !isTesting;
  const change = (changes: Partial<JvmForm>) => {
    test.reset();
    setForm((old) => ({ ...old, ...changes }));
  };
  return (
    <>
      <Steps of="jvm" at={canSave ? 1 : 0} />
      <div className="add-hosts add-jvm">
        <form
          className="stack"
          aria-label="Test the JVM"
          onSubmit={(event) => {
            event.preventDefault();
            setSent(true);
            if (Object.keys(errors).length === 0) {
              test.begin(form, hosts, profiles);
            }
          }}
        >
          <Fields
            form={form}
            nodes={nodes}
            profiles={profiles}
            errors={wasSent ? errors : {}}
            needsLogin={codes.includes("authentication")}
            onChange={change}
          />
          {test.error && <Trouble error={test.error} />}
          <div className="row wide">
            <Button type="submit" variant={canSave ? "default" : "filled"} size="sm" loading={isTesting}>
              Test on {hosts.length === 1 ? hosts[0]?.name : plural(hosts.length, "host")}
            </Button>
            <span className="quiet small">The test saves nothing.</span>
          </div>
        </form>
        <aside className="stack" aria-label="Result of the test">
          {test.rows.length > 0 && <Results rows={test.rows} />}
          {canSave && <Save found={found} profiles={profiles} isNew={form.profile === null} />}
          {codes.every((code) => code === "unreachable") && (
            <Flags onProcess={form.process === null ? () => change({ profile: null, process: "*" }) : undefined} />
          )}
        </aside>
      </div>
    </>
  );
}
