import { Button } from "@mantine/core";
import { Link } from "react-router";
import { useMay } from "../../api/rights";
import { addJvmPath } from "../../lib/setup/paths";

/** Leads to the form "Add a JVM", with this host or cluster chosen. */
export function AddJvmButton(place: { node?: string; cluster?: string | undefined }) {
  return (
    useMay("admin") && (
      <Button component={Link} to={addJvmPath(place)}>
        Add a JVM
      </Button>
    )
  );
}
