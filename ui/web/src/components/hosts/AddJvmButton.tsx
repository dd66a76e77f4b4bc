import { Button } from "@mantine/core";
import { Link } from "react-router";
import { useMay } from "../../api/rights";
import { addJvmPath } from "../../lib/setup/paths";

/** Leads to the form "Add a JVM", with this host or cluster chosen. */
export function AddJvmButton({ isMain, ...place }: { node?: string; cluster?: string | undefined; isMain?: boolean }) {
  return (
    useMay("admin") && (
      <Button component={Link} to={addJvmPath(place)} variant={isMain ? "filled" : "default"}>
        Add a JVM
      </Button>
    )
  );
}
