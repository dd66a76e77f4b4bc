import { useQuery } from "@tanstack/react-query";
import { peers } from "../../api/queries";
import { peerName } from "../../lib/plane/peers";
import { Words } from "../parts";
import { type ConnectionTest, offeredKey, stepTitle } from "./connection";
import { TrustKey } from "./TrustKey";

interface Props {
  result: ConnectionTest;
  /** The saved host that was tested, whose key can then be trusted. */
  node?: string | undefined;
  onTrusted?: () => void;
}

/** The steps of a connection test, up to the one that failed, and the JVMs of the host. */
export function TestResult({ result, node, onTrusted }: Props) {
  const peer = peerName(useQuery(peers).data ?? [], result.peer);
  const offered = offeredKey(result);
  const isCalm = result.ok || offered?.changed === false;
  return (
    <div
      className={`stack ${isCalm ? "card pad" : "problem"}`}
      role="status"
      aria-label="Result of the connection test"
    >
      <ul style={{ overflowWrap: "anywhere" }}>
        {result.steps
          .filter(({ ok }) => ok || !offered)
          .map((step) => (
            <li key={step.step}>
              <span className={`dot tone-${step.ok ? "ok" : "firing"}`} /> <strong>{stepTitle(step)}</strong>{" "}
              <span className="quiet">
                {step.detail !== stepTitle(step).toLowerCase() && <Words text={step.detail} />}
              </span>
            </li>
          ))}
        {result.jvms?.map(({ jvm, ok, detail, warning }) => (
          <li key={jvm}>
            <span className={`dot tone-${ok ? (warning ? "pending" : "ok") : "firing"}`} />{" "}
            <strong>
              JVM {jvm} {ok ? "answers" : "can't be read"}
            </strong>{" "}
            <span className="quiet">
              <Words text={warning ? `${detail}; ${warning}` : detail} />
            </span>
          </li>
        ))}
      </ul>
      {offered && <TrustKey offered={offered} node={node} onTrusted={onTrusted} />}
      <p className="quiet small">Tested from {peer}.</p>
    </div>
  );
}
