import { Button } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { useSearchParams } from "react-router";
import type { Schemas } from "../../../api/client";
import { objects } from "../../../api/queries";
import { useMay } from "../../../api/rights";
import { hostsText } from "../../../components/hosts/hostsText";
import { Loaded, Trouble } from "../../../components/parts";
import { chosenHosts, type JvmForm, jvmErrors, type Profile, placesIn } from "../../../lib/setup/jvm";
import { GuidePage } from "../GuidePage";
import { Steps } from "../Steps";
import { WithHosts } from "../WithHosts";
import { Fields } from "./Fields";
import { Flags } from "./Flags";
import { Results } from "./Results";
import { RunningJvms } from "./RunningJvms";
import { Save } from "./Save";
import { useJvmTest } from "./useJvmTest";

/** From a port or a process to a JVM that is watched. Nothing is saved before the JVM has answered. */
export function AddJvm() {
  const profiles = useQuery({ ...objects("jvm-profile"), enabled: useMay("admin") });
  return (
    <GuidePage title="Add a JVM" refusal="Only admins of everything can test and add JVMs.">
      <WithHosts why="A JVM runs on a host">
        {(nodes) => <Loaded query={profiles}>{(stored) => <Guide nodes={nodes} profiles={stored} />}</Loaded>}
      </WithHosts>
    </GuidePage>
  );
}

function Guide({ nodes, profiles }: { nodes: Schemas["Node"][]; profiles: Profile[] }) {
  const [params] = useSearchParams();
  const [form, setForm] = useState<JvmForm>({
    profile: params.get("profile"),
    address: "",
    process: params.get("process"),
    places: placesIn(params),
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
          <Trouble error={test.error} />
          <div className="row wide">
            <Button type="submit" variant={canSave ? "default" : "filled"} size="sm" loading={isTesting}>
              Test on {hostsText(hosts)}
            </Button>
            <span className="quiet small">The test saves nothing.</span>
          </div>
        </form>
        <aside className="stack" aria-label="JVMs that were found">
          {test.rows.length > 0 && <Results rows={test.rows} />}
          {canSave && <Save found={found} profiles={profiles} isNew={form.profile === null} />}
          <RunningJvms nodes={hosts} />
          {codes.every((code) => code === "unreachable") && (
            <Flags onProcess={form.process === null ? () => change({ profile: null, process: "" }) : undefined} />
          )}
        </aside>
      </div>
    </>
  );
}
