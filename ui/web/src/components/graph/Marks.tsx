import { Menu, Tooltip } from "@mantine/core";
import { Link } from "react-router";
import { usePrefs } from "../../app/prefs";
import { groupMarks, type Mark } from "../../lib/graphs/marks";
import { momentText } from "../../lib/time";
import "./Marks.css";
import type { Box } from "./usePlot";

/** The menu of a group lists at most this many marks, the newest. Its tooltip lists fewer. */
const LISTED_MAX = 24;
const IN_TOOLTIP_MAX = 3;

const TOOLTIP = { multiline: true, maw: 420, events: { hover: true, focus: true, touch: false } };

/** Links above the graph, at the time of each mark. Marks that are close together share a menu. */
export function Marks({ marks, from, to, box }: { marks: Mark[]; from: number; to: number; box: Box }) {
  const { zone } = usePrefs();
  const textOf = (mark: Mark) => `${momentText(mark.at, zone)} · ${mark.title}`;
  return (
    <div className="marks">
      {groupMarks(marks, from, to, box.width).map(({ left, marks: near }) => {
        const [first] = near;
        const worst = near.find((mark) => mark.tone === "firing") ?? near.at(-1) ?? first;
        const look = { className: `tone-${worst.tone}`, style: { left: box.left + left } };
        if (near.length === 1) {
          return (
            <Tooltip key={first.id} label={textOf(first)} {...TOOLTIP}>
              <Link to={first.to} aria-label={first.title} {...look} />
            </Tooltip>
          );
        }
        const tooltip = (
          <>
            {near.slice(0, IN_TOOLTIP_MAX).map((mark) => (
              <p key={mark.id}>{textOf(mark)}</p>
            ))}
            {near.length > IN_TOOLTIP_MAX && <p>and {near.length - IN_TOOLTIP_MAX} more</p>}
          </>
        );
        // The tooltip passes the menu's click on to the button, but not its ARIA attributes.
        return (
          <Menu key={first.id} withinPortal>
            <Menu.Target>
              <Tooltip label={tooltip} {...TOOLTIP}>
                <button type="button" aria-haspopup="menu" aria-label={`${near.length} marks`} {...look}>
                  {near.length}
                </button>
              </Tooltip>
            </Menu.Target>
            <Menu.Dropdown className="mark-list">
              {near.length > LISTED_MAX && <Menu.Label>The newest {LISTED_MAX}. Zoom in for the others.</Menu.Label>}
              {near.slice(-LISTED_MAX).map((mark) => (
                <Menu.Item key={mark.id} component={Link} to={mark.to}>
                  {textOf(mark)}
                </Menu.Item>
              ))}
            </Menu.Dropdown>
          </Menu>
        );
      })}
    </div>
  );
}
