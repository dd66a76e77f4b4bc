import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import { objects } from "../../api/queries";
import { useMay } from "../../api/rights";
import { ADD_HOSTS } from "../../lib/setup/paths";

/** Leads on from a form that needs hosts, while there are none. */
export function NoHosts() {
  const hosts = useQuery(objects("node")).data;
  const mayAdd = useMay("admin");
  return (
    mayAdd &&
    hosts?.length === 0 && (
      <p className="notice">
        There are no hosts yet.{" "}
        <Link className="link" to={ADD_HOSTS}>
          Add hosts
        </Link>
      </p>
    )
  );
}
