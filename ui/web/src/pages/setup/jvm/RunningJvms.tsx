import { Button } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { Link, useNavigate } from "react-router";
import type { Schemas } from "../../../api/client";
import { acceptSuggestions } from "../../../api/suggestions";
import { say } from "../../../app/toast";
import { Trouble, Words } from "../../../components/parts";
import { jvmPath } from "../../../lib/navigation/paths";
import { watchJvmPath } from "../../../lib/setup/paths";
import { SearchLine } from "../SearchLine";
import { type FoundJvm, findJvms, watchJvm } from "../services";
import { HOSTS_MAX, useSearches } from "../useSearches";

/** The JVMs that run on these hosts now, each with a button that watches it. */
export function RunningJvms({ nodes }: { nodes: Schemas["Node"][] }) {
  const { searches, isCut } = useSearches(nodes, findJvms);
  return (
    searches.length > 0 && (
      <section className="card pad stack" aria-label="Running JVMs">
        <strong>Running JVMs</strong>
        <ul tabIndex={0} aria-label="Searched hosts">
          {searches.map((search) => (
            <SearchLine key={search.node.name} search={search}>
              {search.data?.length === 0 && <span className="quiet">has no JVM that its SSH user can see</span>}
              {search.data?.map((jvm) => (
                <Offer key={jvm.pid} node={search.node} jvm={jvm} />
              ))}
            </SearchLine>
          ))}
        </ul>
        {isCut && (
          <p className="quiet small">Only the {HOSTS_MAX} newest hosts are searched. Choose others in the form.</p>
        )}
      </section>
    )
  );
}

function Offer({ node, jvm }: { node: Schemas["Node"]; jvm: FoundJvm }) {
  const navigate = useNavigate();
  const watch = useMutation({
    mutationFn: async () => {
      const profile = await watchJvm(node, jvm.pid);
      await acceptSuggestions(node.cluster, ["jvm"]);
      return profile;
    },
    onSuccess: (profile) => {
      say(`${profile} is added to ${node.name}.`);
      void navigate(watchJvmPath({ node: node.name, jvm: profile }));
    },
  });
  return (
    <div className="running-jvm">
      <p className="row">
        {jvm.name} <code className="quiet">{jvm.process}</code>
        {jvm.watched_as ? (
          <Link className="link push" to={jvmPath({ node: node.name, jvm: jvm.watched_as })}>
            Watched as {jvm.watched_as}
          </Link>
        ) : (
          <Button
            ml="auto"
            aria-label={`Watch ${jvm.name} on ${node.name}`}
            disabled={!jvm.is_watchable}
            loading={watch.isPending}
            onClick={() => watch.mutate()}
          >
            Watch
          </Button>
        )}
      </p>
      <p className="quiet small">
        <Words text={jvm.status} />
      </p>
      <Trouble error={watch.error} />
    </div>
  );
}
