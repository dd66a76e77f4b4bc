import { useEffect, useRef } from "react";
import { Link } from "react-router";
import { Fold } from "../../../components/form/Fold";
import { Badge, Meter, Words } from "../../../components/parts";
import { plural } from "../../../lib/graphs/value";
import { jvmPath } from "../../../lib/navigation/paths";
import { wrongPortText } from "../../../lib/setup/wrongPort";
import type { Row } from "./useJvmTest";

/** For each stage: the state whose colour it has, and its words. */
const STAGES: Record<Row["stage"], [state: string, text: string]> = {
  found: ["ok", "answers"],
  testing: ["running", "testing"],
  exists: ["skipped", "added before"],
  failed: ["failed", "failed"],
};

const WAYS = {
  "rmi-over-ssh": "through SSH",
  rmi: "directly",
  jolokia: "by Jolokia",
  "jolokia-over-ssh": "by Jolokia through SSH",
  hsperfdata: "without a port",
};

/** What the test has found on each host. */
export function Results({ rows }: { rows: Row[] }) {
  const count = (wanted: Row["stage"]) => rows.filter(({ stage }) => stage === wanted).length;
  const testing = count("testing");
  const summary = useRef<HTMLElement>(null);
  // On a narrow screen, the result lies below the form.
  useEffect(() => {
    summary.current?.scrollIntoView({ block: "center" });
  }, []);
  const order = Object.keys(STAGES);
  const firstWithError = new Map([...rows].reverse().map((row) => [errorOf(row), row.node.name]));
  return (
    <div className="card pad stack">
      <strong role="status" ref={summary}>
        {testing > 0
          ? `Testing on ${plural(testing, "host")}…`
          : count("found") > 0
            ? `The JVM answers on ${rows.length > 1 ? `${count("found")} of ${rows.length} hosts` : rows[0]?.node.name}.`
            : count("failed") > 0
              ? "No new JVM could be read."
              : "This JVM is added already."}
      </strong>
      {testing > 0 && rows.length > 1 && <Meter label="Hosts that were tried" part={1 - testing / rows.length} />}
      <ul tabIndex={0} aria-label="Tested hosts">
        {[...rows]
          .sort((a, b) => order.indexOf(a.stage) - order.indexOf(b.stage))
          .map((row) => (
            <li key={row.node.name}>
              <p className="row">
                {row.node.name}
                <span className="push">
                  <Badge state={STAGES[row.stage][0]} text={STAGES[row.stage][1]} />
                </span>
              </p>
              <Outcome row={row} first={firstWithError.get(errorOf(row))} />
            </li>
          ))}
      </ul>
    </div>
  );
}

/** Why the test has failed on a host, without the host's name and address, so that equal errors are told once. */
function errorOf(row: Row): string {
  const details = row.stage === "failed" ? row.tries.map(({ test }) => test.detail).join("\n") : "";
  return details.replaceAll(row.node.hostname ?? row.node.name, "").replaceAll(row.node.name, "");
}

/** `first` is the first host with the same error. */
function Outcome({ row, first }: { row: Row; first: string | undefined }) {
  switch (row.stage) {
    case "testing":
      return null;
    case "exists":
      return (
        <Link className="link small" to={jvmPath({ node: row.node.name, jvm: row.jvm })}>
          {row.jvm}
        </Link>
      );
    case "found":
      return (
        <p className="quiet small">
          {row.test.detail}, {WAYS[row.profile.transport ?? "rmi"]}.{" "}
          {row.test.warning && <Words text={`Some metrics will be missing: ${row.test.warning}`} />}
        </p>
      );
    case "failed":
      if (first !== row.node.name) {
        return <p className="quiet small">The same error as on {first}.</p>;
      }
      return <Failure tries={row.tries} />;
  }
}

function Failure({ tries }: Pick<Extract<Row, { stage: "failed" }>, "tries">) {
  const advice = wrongPortText(tries);
  const details = tries.map(({ profile: { transport = "rmi" }, test }) => (
    <p key={transport} className="quiet small">
      Tried {WAYS[transport]}: <Words text={test.detail} />
    </p>
  ));
  return advice ? (
    <>
      <p className="small">
        <Words text={advice} />
      </p>
      <Fold title="Details">{details}</Fold>
    </>
  ) : (
    details
  );
}
