import { Autocomplete, Button, TextInput } from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import { Link, useSearchParams } from "react-router";
import { send } from "../../api/client";
import { NoAnswer, tryProbe } from "../../api/probes";
import { client, objects } from "../../api/queries";
import { Loaded, Trouble } from "../../components/parts";
import { Notified } from "../../components/receivers/Notified";
import { clusterPath } from "../../lib/navigation/paths";
import { probeOf } from "../../lib/setup/website";
import { GuidePage } from "./GuidePage";
import { useFields } from "./useFields";

type Probe = ReturnType<typeof probeOf>;

/** From a URL to a probe. */
export function AddWebsite() {
  const clusters = useQuery(objects("cluster"));
  return (
    <GuidePage title="Add a website" refusal="Only admins of everything can let the peers probe a website.">
      <Loaded query={clusters}>{(all) => <Form clusters={all.map(({ name }) => name)} />}</Loaded>
    </GuidePage>
  );
}

/** Even a test needs a cluster. A new one stays only if the work succeeds. */
async function inNewCluster(name: string, work: () => Promise<void>): Promise<void> {
  await send("POST", "/api/v1/clusters", { name });
  try {
    await work();
  } catch (error) {
    await send("DELETE", `/api/v1/clusters/${name}`);
    throw error;
  } finally {
    await client.invalidateQueries(objects("cluster"));
  }
}

function Form({ clusters }: { clusters: string[] }) {
  const [params] = useSearchParams();
  const counters = useQuery(objects("counter")).data ?? [];
  const start = { url: "", name: "", cluster: params.get("cluster") ?? clusters[0] ?? "default" };
  const { form, change, text } = useFields(start, () => save.reset());
  const save = useMutation({
    mutationFn: async (test: typeof tryProbe | null): Promise<Probe> => {
      const taken = counters.map(({ name }) => name);
      const probe = probeOf(form, taken);
      const work = async () => {
        await test?.({ counter: probe });
        await send("POST", "/api/v1/counters", probe);
      };
      await (clusters.includes(form.cluster) ? work() : inNewCluster(form.cluster, work));
      return probe;
    },
  });
  if (save.isSuccess) {
    return <Saved probe={save.data} cluster={form.cluster} onAgain={() => change({ url: "", name: "" })} />;
  }
  return (
    <form
      className="stack small-guide"
      aria-label="Add a website"
      onSubmit={(event) => {
        event.preventDefault();
        save.mutate(tryProbe);
      }}
    >
      <fieldset className="stack" disabled={save.isPending}>
        <TextInput
          label="URL"
          description="A peer requests it every minute. For a port, write tcp://HOST:PORT."
          placeholder="https://shop.example.com/health"
          required
          autoFocus
          {...text("url")}
        />
        <TextInput
          label="Name (optional)"
          description="Alerts show it. By default it is the host name of the URL."
          {...text("name")}
        />
        <Autocomplete
          label="Cluster"
          description="The page of this cluster shows the website. A new name makes a new cluster."
          required
          data={clusters}
          filter={({ options }) => options}
          value={form.cluster}
          onChange={(cluster) => change({ cluster })}
          autoCapitalize="none"
        />
      </fieldset>
      <Trouble error={save.error} />
      <div className="row">
        <Button type="submit" variant="filled" size="sm" loading={save.isPending}>
          Test and watch
        </Button>
        {save.error instanceof NoAnswer && (
          <Button size="sm" onClick={() => save.mutate(null)}>
            Watch it anyway
          </Button>
        )}
      </div>
    </form>
  );
}

function Saved({ probe, cluster, onAgain }: { probe: Probe; cluster: string; onAgain: () => void }) {
  return (
    <div className="card pad stack small-guide" role="status">
      <p>
        <strong>{probe.url} is watched.</strong> The page of the cluster {cluster} lists it as {probe.name}, under
        “Websites and ports”.
      </p>
      <p>
        Built-in triggers fire if it does not answer for 3 minutes, or if its certificate expires within 14 days.
        Messages go to <Notified notify={undefined} />
      </p>
      <div className="row">
        <Button component={Link} to={clusterPath(cluster)} variant="filled">
          Open the cluster
        </Button>
        <Button onClick={onAgain}>Add another</Button>
      </div>
    </div>
  );
}
