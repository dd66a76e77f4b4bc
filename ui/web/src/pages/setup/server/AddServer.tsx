import { Button, Checkbox, PasswordInput, Select, Textarea, TextInput } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useSearchParams } from "react-router";
import type { Schemas } from "../../../api/client";
import { useRights } from "../../../api/rights";
import { Fold } from "../../../components/form/Fold";
import { MONO } from "../../../components/form/field";
import { Trouble } from "../../../components/parts";
import { placeOptions, placesIn } from "../../../lib/setup/jvm";
import type { ServerForm } from "../../../lib/setup/server";
import { SERVER_TYPES } from "../../../lib/setup/serverTypes";
import { GuidePage } from "../GuidePage";
import { useFields } from "../useFields";
import { WithHosts } from "../WithHosts";
import { FirstReading } from "./FirstReading";
import { saveServer } from "./save";

/** From the address of a database or a web server to its first reading. It also changes the log-in of a known server. */
export function AddServer() {
  const [params] = useSearchParams();
  return (
    <GuidePage title="Add a database or another server" where="somewhere" refusal="Only admins can add a server.">
      <WithHosts why="A host reads the server for rscaler">
        {/* A reading may advise other values, with a link to this page. */}
        {(nodes) => <Form key={String(params)} params={params} nodes={nodes} />}
      </WithHosts>
    </GuidePage>
  );
}

function Form({ params, nodes }: { params: URLSearchParams; nodes: Schemas["Node"][] }) {
  const may = useRights();
  const ownHosts = nodes.filter(({ cluster }) => may("admin", { cluster }));
  const { form, change, text } = useFields<ServerForm>({
    pack: params.get("pack") ?? "postgresql",
    server: params.get("server") ?? "",
    // Of several hosts none is chosen, because the password would go to it.
    place: placesIn(params)[0] ?? (ownHosts.length === 1 ? String(ownHosts[0]?.name) : ""),
    user: params.get("user") ?? "",
    password: "",
    tls: params.has("tls"),
    ca: "",
    timeout: "",
    owner: params.get("owner") ?? "",
  });
  const save = useMutation({
    mutationFn: () => saveServer(form, nodes),
    // The entry keeps its password. A correction finds the entry by the name that the peer has given it.
    onSuccess: ({ server }) => change({ server, password: "" }),
  });
  return (
    <div className="add-hosts">
      <form
        className="stack"
        aria-label="Add a server"
        onSubmit={(event) => {
          event.preventDefault();
          save.mutate();
        }}
      >
        <Select
          label="Type"
          data={SERVER_TYPES}
          value={form.pack}
          onChange={(pack) => change({ pack: String(pack) })}
        />
        <TextInput
          label="Address"
          description="As the host reaches it. For a server that the host lists already, enter the name in that list."
          placeholder={SERVER_TYPES.find(({ value }) => value === form.pack)?.example}
          required
          autoFocus
          {...text("server")}
        />
        <Select
          label="Read from"
          description="The host that connects to the server, or each host of a cluster. It needs the server's client program."
          required
          searchable
          limit={100}
          data={placeOptions(ownHosts)}
          value={form.place}
          onChange={(place) => change({ place: String(place) })}
        />
        <TextInput label="User" description="Only if the server asks for a log-in." {...text("user")} />
        <PasswordInput
          label="Password"
          description="It is stored as a secret, and never shown again. If you leave it empty, a saved one stays."
          {...text("password")}
          autoComplete="new-password"
        />
        <Checkbox
          label="Use TLS, and verify the certificate"
          checked={form.tls}
          onChange={(event) => change({ tls: event.currentTarget.checked })}
        />
        <Fold title="More options" isNeeded={params.has("owner")}>
          <Textarea
            label="Certificates to trust"
            description="As PEM. They turn on TLS. If empty, those that the host trusts."
            styles={MONO}
            rows={4}
            {...text("ca")}
          />
          <TextInput label="Timeout" placeholder="such as 15s" {...text("timeout")} />
          <TextInput
            label="Owner of the port"
            description="A further user of the host whose port or socket may get the password, such as that of a local proxy."
            {...text("owner")}
          />
        </Fold>
        <Trouble error={save.error} />
        <div className="row wide">
          <Button type="submit" variant="filled" size="sm" loading={save.isPending}>
            Add the server
          </Button>
          <span className="quiet small">This also creates the counter, triggers and dashboard of its type.</span>
        </div>
      </form>
      {save.data && <FirstReading saved={save.data} />}
    </div>
  );
}
