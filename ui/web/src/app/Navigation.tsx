import { Link, useLocation } from "react-router";
import { useRights } from "../api/rights";
import { Brand } from "../components/Brand";
import { Icon } from "../components/Icon";
import { TabLinks } from "../components/Tabs";
import { placeOf, tabsAt } from "../lib/navigation/menu";
import { runFrom } from "../lib/runs/target";
import { MENU } from "../pages";
import { Connection } from "./Connection";
import type { Line } from "./page";
import { UserMenu } from "./UserMenu";
import "./Navigation.css";

const LINES = MENU.filter((entry): entry is Line => !entry.tabOf);

/** The pages that share their line of the menu with the present one. */
export function MenuTabs() {
  const may = useRights();
  const { pathname } = useLocation();
  const links = tabsAt(MENU, pathname)
    .filter(({ needs }) => !needs || may(...needs))
    .map(({ to, text, tab }) => ({ to, text: tab ?? text }));
  return links.length > 1 && <TabLinks label="Related pages" links={links} current={placeOf(MENU, pathname)?.to} />;
}

/** The menu, with the present page marked. */
export function Navigation({ open, onGo, onFind }: { open: boolean; onGo: () => void; onFind: () => void }) {
  const may = useRights();
  const { pathname, search } = useLocation();
  const place = placeOf(MENU, pathname);
  const here = place?.tabOf ?? place?.to;
  return (
    <nav className={open ? "side open" : "side"} aria-label="Main">
      <Link to="/" onClick={onGo} aria-label="rscaler, home">
        <Brand />
      </Link>
      <button type="button" className="item" onClick={onFind}>
        <Icon name="search" />
        Search
        <kbd>/</kbd>
      </button>
      {may("operator", "somewhere") && (
        <Link to={runFrom(pathname, search)} className="item" onClick={onGo}>
          <Icon name="run" />
          Run a command
          <kbd>c</kbd>
        </Link>
      )}
      <hr />
      {LINES.map(({ to, icon, text }) => (
        <Link key={to} to={to} className="item" onClick={onGo} aria-current={to === here ? "page" : undefined}>
          <Icon name={icon} />
          {text}
        </Link>
      ))}
      <div className="foot">
        <Connection />
        <UserMenu />
      </div>
    </nav>
  );
}
