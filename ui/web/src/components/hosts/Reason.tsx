import { Link } from "react-router";
import { hostPath } from "../../lib/navigation/paths";
import { namesServiceButton, withoutCommands } from "../../lib/setup/commands";
import { Words } from "../parts";

/** Why something on a host can't be read. If the row of a service has the button for the fix, this leads there. */
export function Reason({ text, node }: { text: string; node: string }) {
  return (
    <>
      <Words text={withoutCommands(text)} />{" "}
      {namesServiceButton(text) && (
        <Link className="link" to={`${hostPath(node)}?view=jvms`}>
          Open the services of {node}
        </Link>
      )}
    </>
  );
}
