import { Link } from "react-router";
import { servicesPath } from "../../lib/navigation/paths";
import { namesServiceButton } from "../../lib/setup/commands";
import { Words } from "../parts";

/** Why something on a host can't be read. If the row of a service has the button for the fix, this leads there. */
export function Reason({ text, node }: { text: string; node: string }) {
  return (
    <>
      <Words text={text} />{" "}
      {namesServiceButton(text) && (
        <Link className="link" to={servicesPath(node)}>
          Open the services of {node}
        </Link>
      )}
    </>
  );
}
