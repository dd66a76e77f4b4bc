import { SegmentedControl, Select, TextInput } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { checks, objects } from "../../api/queries";
import { useQueryString, useTypedSearch } from "../../components/hooks/useQueryString";
import { CheckList } from "../../components/hosts/CheckList";
import { HostCauses } from "../../components/hosts/HostCauses";
import { Empty, Head, Loaded } from "../../components/parts";
import { plural } from "../../lib/graphs/value";
import { byCause } from "../../lib/triggers/triggers";

/** The last output of every script, with a search. */
export function Outputs() {
  const { params, change } = useQueryString();
  const { search, typed, setTyped } = useTypedSearch();
  const failing = params.get("failing") === "true";
  const cluster = params.get("cluster");
  const clusters = useQuery(objects("cluster")).data ?? [];
  const query = useQuery(
    checks({
      ...(search ? { search } : {}),
      ...(failing ? { failing: "true" } : {}),
      ...(cluster ? { cluster } : {}),
    }),
  );
  // Failures of whole hosts are shown once, above the list.
  const all = query.data ?? [];
  const listed = search === "" ? byCause(all).others : all;
  return (
    <>
      <Head title="Last readings" />
      <div className="bar">
        <TextInput
          size="xs"
          w={280}
          aria-label="Search in outputs"
          placeholder="Search in what scripts printed last…"
          value={typed}
          onChange={(event) => setTyped(event.currentTarget.value)}
        />
        <Select
          size="xs"
          w={150}
          aria-label="Cluster"
          clearable
          placeholder="All clusters"
          data={clusters.map((one) => one.name)}
          value={cluster}
          onChange={(value) => change({ cluster: value })}
        />
        <SegmentedControl
          size="xs"
          aria-label="Which readings"
          data={[
            { value: "all", label: "All" },
            { value: "failing", label: "Failing" },
          ]}
          value={failing ? "failing" : "all"}
          onChange={(value) => change({ failing: value === "failing" ? "true" : null })}
        />
        {query.data && <span className="quiet small push">{plural(listed.length, "reading")}</span>}
      </div>
      {search === "" && <HostCauses cluster={cluster} />}

      <Loaded query={query} lines={8}>
        {(items) =>
          failing && listed.length === 0 ? (
            <Empty
              title={
                items.length === 0
                  ? "No reading has failed or reports a problem."
                  : "No reading of any other host has failed."
              }
            />
          ) : (
            <CheckList items={listed} search={search} />
          )
        }
      </Loaded>
    </>
  );
}
