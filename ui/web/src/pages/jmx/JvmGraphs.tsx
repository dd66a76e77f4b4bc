import { useQuery } from "@tanstack/react-query";
import { labelValues } from "../../api/promql";
import { checks } from "../../api/queries";
import { BuiltIn } from "../../components/dashboard/BuiltIn";
import { RangeBar } from "../../components/graph/RangeBar";
import { useView } from "../../components/graph/view";
import { Words } from "../../components/parts";
import { silentJvms } from "../../lib/fleet/silentJvms";
import { quoted } from "../../lib/promql/quote";

interface Place {
  node: string;
  jvm: string;
}

/** The built-in dashboard of a JVM. Tomcat's row is open if the JVM has one. */
export function JvmGraphs({ node, jvm }: Place) {
  const { range, refresh, change } = useView();
  const metrics = '__name__=~"tomcat_requestcount_total|tomcat-requests|jvm_threads_current|jvm-threads"';
  const stored = useQuery({
    ...labelValues("__name__", { match: `{${metrics}, node=${quoted(node)}, jvm=${quoted(jvm)}}` }),
    // A new JVM has no series until its first reading.
    refetchInterval: ({ state }) => (state.data?.length ? false : 3000),
  });
  const isTomcat = stored.data?.some((metric) => metric.startsWith("tomcat"));
  return (
    <div className="stack">
      <Troubles node={node} jvm={jvm} />
      <RangeBar range={range} refresh={refresh} change={change} />
      <BuiltIn name="jvm" values={{ node, jvm }} openRow={isTomcat ? "Tomcat" : undefined} />
    </div>
  );
}

/** Why the graphs of a JVM are empty or have ended. */
function Troubles({ node, jvm }: Place) {
  const failing = useQuery(checks({ node, failing: "true" })).data ?? [];
  const silent = silentJvms(failing).silent.find((one) => one.jvm === jvm);
  if (silent) {
    return (
      <p className="problem" role="alert">
        <span>
          <strong>
            {jvm} {silent.verdict}.
          </strong>{" "}
          <Words text={silent.reason} />
        </span>
      </p>
    );
  }
  const first = failing.flatMap((one) => one.jvms ?? []).find((one) => one.jvm === jvm)?.reason;
  return (
    first && (
      <p className="notice" role="status">
        The last reading had a problem: <Words text={first} />
      </p>
    )
  );
}
