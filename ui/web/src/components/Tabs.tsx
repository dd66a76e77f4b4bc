import { Link } from "react-router";
import "./Tabs.css";

export interface Tab {
  key: string;
  text: string;
  disabled?: boolean;
  title?: string | undefined;
}

/** Tabs that choose what is shown below them. */
export function Tabs({
  label,
  tabs,
  shown,
  onShow,
}: {
  label: string;
  tabs: Tab[];
  /** The key of the tab that is open. */
  shown: string;
  onShow: (key: string) => void;
}) {
  return (
    <div className="tabs" role="tablist" aria-label={label}>
      {tabs.map(({ key, text, ...more }) => (
        <button key={key} type="button" role="tab" aria-selected={key === shown} onClick={() => onShow(key)} {...more}>
          {text}
        </button>
      ))}
    </div>
  );
}

/** Pages that belong together, shown as tabs. `current` is the `to` of the one that is open. */
export function TabLinks(props: { label: string; links: { to: string; text: string }[]; current: string | undefined }) {
  const { label, links, current } = props;
  return (
    <nav className="tabs" aria-label={label}>
      {links.map(({ to, text }) => (
        <Link key={to} to={to} aria-current={to === current ? "page" : undefined}>
          {text}
        </Link>
      ))}
    </nav>
  );
}
