import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import { checks } from "../../api/queries";
import { silentJvms } from "../../lib/fleet/silentJvms";
import { jvmPath } from "../../lib/navigation/paths";
import { Words } from "../parts";

/** Names each JVM of a host that can't be read, with the reason. */
export function SilentJvms({ node }: { node: string }) {
  const { silent } = silentJvms(useQuery(checks({ node, failing: "true" })).data ?? []);
  return (
    silent.length > 0 && (
      <div className="problem" role="alert">
        {silent.map((one) => (
          <p key={one.jvm}>
            <Link to={jvmPath(one)}>{one.jvm}</Link> {one.verdict}.{" "}
            <span className="quiet">
              <Words text={one.reason} />
            </span>
          </p>
        ))}
      </div>
    )
  );
}
