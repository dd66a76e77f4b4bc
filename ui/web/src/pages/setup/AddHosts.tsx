import { useMutation, useQuery } from "@tanstack/react-query";
import { useEffect, useState } from "react";
import { Link, Navigate, useSearchParams } from "react-router";
import { objects } from "../../api/queries";
import { useMay } from "../../api/rights";
import { acceptSuggestions } from "../../api/suggestions";
import { DONE, Unsaved } from "../../components/editor/Unsaved";
import { Loaded, Trouble } from "../../components/parts";
import type { Listed } from "../../lib/setup/address";
import { watchPath } from "../../lib/setup/paths";
import { type Existing, type HostsForm, refusedLogin } from "../../lib/setup/plan";
import { useStore } from "../../lib/store";
import { Adding } from "./adding";
import { Form } from "./Form";
import { GuidePage } from "./GuidePage";
import { Progress } from "./Progress";
import { Steps } from "./Steps";

const LEAVE = {
  title: "Leave before all hosts are added?",
  text: "Hosts that were added stay. The rest of what you have entered is not saved.",
  verb: "Leave",
  stay: "Stay",
};

/** From addresses and a key to hosts that are watched. */
export function AddHosts() {
  const mayAddOne = useMay("admin", "somewhere");
  const profiles = useQuery({ ...objects("ssh-profile"), enabled: useMay("admin") });
  return (
    <GuidePage
      title="Add hosts"
      refusal="Only admins of everything can connect to new hosts and trust their keys."
      instead={mayAddOne && <Link to="/admin/nodes/+new">Add a host to one of your clusters</Link>}
    >
      <Loaded query={profiles}>{(all) => <Guide profiles={all} />}</Loaded>
    </GuidePage>
  );
}

function Guide({ profiles }: Pick<Existing, "profiles">) {
  const [params] = useSearchParams();
  const [form, setForm] = useState<HostsForm>({
    text: "",
    name: "",
    cluster: params.get("cluster") ?? "default",
    // Of several profiles none is chosen, because its password would go to the hosts.
    profile: profiles.length > 1 ? "" : (profiles[0]?.name ?? null),
    user: "",
    key: "",
    passphrase: "",
    collects: true,
  });
  const [adding] = useState(() => new Adding());
  useEffect(() => () => void adding.end(), [adding]);
  const rows = useStore(adding.rows);
  const collect = useMutation({ mutationFn: () => acceptSuggestions(form.cluster, ["linux"]) });
  const [unusable, setUnusable] = useState<{ form: HostsForm; why: string }>();
  const begin = useMutation({
    mutationFn: (hosts: Listed[]) =>
      adding.begin(form, hosts, {
        onFirst: () => form.collects && collect.mutate(),
        onUnusable: (why) => setUnusable({ form, why }),
      }),
  });
  const added = rows.filter(({ stage }) => stage === "added");
  const isOpen = rows.some(({ stage }) => stage !== "added" && stage !== "exists");
  const next = added.length > 0 ? watchPath(form.cluster, added.length === 1 ? added[0]?.node.name : undefined) : null;
  return (
    <>
      <Steps at={rows.length === 0 ? 0 : 1} />
      <Unsaved dirty={rows.length === 0 ? Boolean(form.text || form.key) : isOpen} words={LEAVE} />
      {rows.length === 0 ? (
        <Form
          form={form}
          onChange={(change) => setForm((old) => ({ ...old, ...change }))}
          profiles={profiles}
          begin={begin}
          refused={unusable?.form === form ? refusedLogin(form, unusable.why) : {}}
        />
      ) : (
        <Progress adding={adding} rows={rows} next={next} />
      )}
      <Trouble error={collect.error} again={collect.mutate} />
      {next && !isOpen && (collect.isSuccess || !form.collects) && <Navigate to={next} {...DONE} />}
    </>
  );
}
