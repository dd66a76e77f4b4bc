import { Button, Menu } from "@mantine/core";
import { Link } from "react-router";
import { useRights } from "../../api/rights";
import { pathWith, SET_UP_SCALING } from "../../lib/navigation/paths";
import { GUIDES, type Guide } from "../../lib/setup/guides";
import { Icon } from "../Icon";

const ITEMS: Pick<Guide, "to" | "text" | "needs">[] = [
  ...GUIDES,
  { to: SET_UP_SCALING, text: "Set up scaling", needs: ["admin", "everywhere"] },
];

/** Leads to the guided forms that the person may use, with this cluster chosen. */
export function AddMenu({ cluster }: { cluster: string | undefined }) {
  const may = useRights();
  if (!may("admin", cluster ? { cluster } : "somewhere")) {
    return null;
  }
  return (
    <Menu position="bottom-end">
      <Menu.Target>
        <Button leftSection={<Icon name="plus" size={14} />} rightSection={<Icon name="down" size={12} />}>
          Add
        </Button>
      </Menu.Target>
      <Menu.Dropdown>
        {/* Admins of single clusters can't trust host keys, so they add a host without connecting to it. */}
        {!may("admin") && (
          <Menu.Item component={Link} to="/admin/nodes/+new">
            Add a host
          </Menu.Item>
        )}
        {ITEMS.filter(({ needs }) => may(...needs)).map(({ to, text }) => (
          <Menu.Item key={to} component={Link} to={pathWith(to, { cluster })}>
            {text}
          </Menu.Item>
        ))}
      </Menu.Dropdown>
    </Menu>
  );
}
