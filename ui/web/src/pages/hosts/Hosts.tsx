import { Button, TextInput } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { useMemo } from "react";
import { Link } from "react-router";
import { objects, triggerStates } from "../../api/queries";
import { useMay } from "../../api/rights";
import { useNames } from "../../components/hooks/useNames";
import { useFilter } from "../../components/hooks/useQueryString";
import { useUnseenTriggers } from "../../components/hooks/useUnseenTriggers";
import { AddJvmButton } from "../../components/hosts/AddJvmButton";
import { useHosts } from "../../components/hosts/useHosts";
import { Icon } from "../../components/Icon";
import { Mute } from "../../components/mutes/Mute";
import { Pick } from "../../components/Pick";
import { Empty, Head, Loaded } from "../../components/parts";
import { isLike, STATES, worstFirst } from "../../lib/fleet/nodes";
import { plural } from "../../lib/graphs/value";
import { needToChange } from "../../lib/plane/rights";
import { addHostsPath } from "../../lib/setup/paths";
import { selectorIn } from "../../lib/triggers/mute";
import { HostTable } from "./HostTable";

/** All hosts, the most urgent first. */
export function Hosts() {
  const query = useQuery(objects("node"));
  const { isError: lacksStates } = useQuery(triggerStates);
  const clusters = useNames("cluster");
  const { filter, set } = useFilter(["filter", "cluster", "state"], true);
  const mayConfigure = useMay(...needToChange("node"));
  const addPath = useMay("admin") ? addHostsPath(filter["cluster"]) : "/admin/nodes/+new";
  const typed = filter["filter"] ?? "";
  const unseen = useUnseenTriggers();
  // A window knows only labels, so with a further filter it would mute hosts that are not listed.
  const selector = filter["cluster"] || filter["state"] ? null : selectorIn(typed, query.data ?? []);
  const mayMute = useMay(...needToChange("maintenance-window", { name: "", node_labels: selector }));
  const hosts = useHosts(query.data);
  const all = useMemo(() => worstFirst(hosts), [hosts]);
  const shown = all.filter(
    (host) =>
      isLike(host, typed) &&
      (!filter["cluster"] || host.node.cluster === filter["cluster"]) &&
      (!filter["state"] || host.health.states.includes(filter["state"])),
  );
  return (
    <>
      <Head
        title="Hosts"
        actions={
          <>
            {all.length > 0 && <AddJvmButton cluster={filter["cluster"]} />}
            {mayConfigure && <AddHosts to={addPath} />}
          </>
        }
      />
      <div className="bar">
        <TextInput
          size="xs"
          w={260}
          aria-label="Filter"
          placeholder="Name, address or label: app=shop"
          value={typed}
          onChange={(event) => set("filter", event.currentTarget.value)}
        />
        <Pick
          label="Cluster"
          data={clusters}
          value={filter["cluster"]}
          onPick={(value) => set("cluster", value)}
          width={140}
        />
        <Pick label="State" data={STATES} value={filter["state"]} onPick={(value) => set("state", value)} width={140} />
        {selector && mayMute && <Mute scope={{ field: "node_labels", value: selector }} />}
        <span className="quiet small push">{query.data && plural(shown.length, "host")}</span>
      </div>
      {lacksStates && (
        <p className="quiet">
          The states of triggers cannot be read now. A host can be listed as ok while a trigger fires.
        </p>
      )}
      {unseen && <p className="quiet">{unseen} A host can be listed as ok while a trigger fires.</p>}
      <Loaded query={query} lines={8}>
        {() =>
          all.length > 0 ? (
            <HostTable all={all} shown={shown} />
          ) : (
            <Empty title="There are no hosts yet.">
              {mayConfigure ? <Link to={addPath}>Add the first ones</Link> : "An admin can add some."}
            </Empty>
          )
        }
      </Loaded>
    </>
  );
}

function AddHosts({ to }: { to: string }) {
  return (
    <Button component={Link} to={to} variant="filled" leftSection={<Icon name="plus" size={14} />}>
      Add hosts
    </Button>
  );
}
