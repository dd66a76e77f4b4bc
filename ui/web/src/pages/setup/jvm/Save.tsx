import { Button, TextInput } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { useNavigate } from "react-router";
import { api, must, Once, send } from "../../../api/client";
import { client } from "../../../api/queries";
import { acceptSuggestions } from "../../../api/suggestions";
import { say } from "../../../app/toast";
import { hostsText } from "../../../components/hosts/hostsText";
import { Trouble } from "../../../components/parts";
import { listText } from "../../../lib/graphs/value";
import { type JvmPlan, type Profile, planJvms } from "../../../lib/setup/jvm";
import { watchJvmPath } from "../../../lib/setup/paths";
import { NAME } from "../../../lib/setup/plan";
import type { Row } from "./useJvmTest";

/** Each step can be repeated, so a save that has failed halfway goes on with the next try. */
async function carryOut({ created, jvms }: JvmPlan, once: Once): Promise<void> {
  for (const body of created) {
    await once.ask(body, (header) => api.POST("/api/v1/jvm-profiles", { body, params: { header } }));
  }
  for (const { node, jvm } of jvms) {
    const { name } = node;
    const { jvms: listed = [], version } = await must(api.GET("/api/v1/nodes/{name}", { params: { path: { name } } }));
    if (!listed.includes(jvm)) {
      const path = `/api/v1/nodes/${encodeURIComponent(name)}`;
      await send("PATCH", path, { jvms: [...listed, jvm] }, { "if-match": `"${version}"` });
    }
  }
  for (const cluster of new Set(jvms.map(({ node }) => node.cluster))) {
    await acceptSuggestions(cluster, ["jvm"]);
  }
  await Promise.all(["node", "jvm-profile"].map((kind) => client.invalidateQueries({ queryKey: [kind] })));
}

interface Props {
  found: Extract<Row, { stage: "found" }>[];
  profiles: Profile[];
  /** Whether the JVM still needs a name. */
  isNew: boolean;
}

/** Names a JVM that has answered, and gives it to its hosts. */
export function Save({ found, profiles: live, isNew }: Props) {
  const navigate = useNavigate();
  // The profiles that are created here must not count as taken in a second try.
  const [profiles] = useState(live);
  const [once] = useState(() => new Once());
  const [typed, setTyped] = useState<string>();
  const plan = planJvms(found, typed ?? (found.every(({ test }) => test.tomcat) ? "tomcat" : "java"), profiles);
  const names = [...new Set(plan.jvms.map(({ jvm }) => jvm))];
  const name = typed ?? names[0] ?? "";
  const error = !NAME.test(name)
    ? "Use up to 63 lower-case letters, digits, and . _ -"
    : name !== names[0] && "A JVM profile with other settings has this name.";
  const save = useMutation({
    mutationFn: () => carryOut(plan, once),
    onSuccess: () => {
      say(`${name} is added to ${listText(found.map(({ node }) => node.name))}.`);
      void navigate(watchJvmPath({ node: found[0]?.node.name ?? "", jvm: name }));
    },
  });
  return (
    <form
      className="card pad stack"
      aria-label="Add the JVM"
      onSubmit={(event) => {
        event.preventDefault();
        if (!error) {
          save.mutate();
        }
      }}
    >
      {isNew && (
        <TextInput
          label="Name"
          description="Graphs and messages show it. It is also the name of the JVM profile."
          value={name}
          onChange={(event) => setTyped(event.currentTarget.value)}
          error={error}
          autoCapitalize="none"
        />
      )}
      {names.length > 1 && <p className="small">Hosts that are reached in another way get the name {names[1]}.</p>}
      <Trouble error={save.error} />
      <div className="row wide">
        <Button type="submit" variant="filled" size="sm" loading={save.isPending}>
          Add to {hostsText(found.map(({ node }) => node))}
        </Button>
        <span className="quiet small">This also collects its metrics.</span>
      </div>
    </form>
  );
}
