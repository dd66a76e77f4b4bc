import { Button } from "@mantine/core";
import { Link } from "react-router";
import { KINDS, type Kind } from "../api/kinds";
import { Icon } from "./Icon";

/** Leads from a list to the form for a new object. */
export function NewButton({ kind, isMinor }: { kind: Kind; isMinor?: boolean }) {
  const { path, one } = KINDS[kind];
  return (
    <Button
      variant={isMinor ? "default" : "filled"}
      component={Link}
      to={`/admin/${path}/+new`}
      leftSection={<Icon name="plus" size={14} />}
    >
      New {one}
    </Button>
  );
}
