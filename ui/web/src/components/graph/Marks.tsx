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

/** Links above the graph, at the time of each mark. Marks that are close together share a menu, and a triangle for each colour. */
export function Marks({ marks, from, to, box }: { marks: Mark[]; from: number; to: number; box: Box }) {
  const { zone } = usePrefs();
  const textOf = (mark: Mark) => `${momentText(mark.at, zone)} · ${mark.title}`;
  return (
    <div className="marks">
      {groupMarks(marks, from, to, box.width).map(({ left, marks: near, tones }) => {
        const [first] = near;
        const look = { className: `tone-${tones.length > 1 ? "idle" : first.tone}`, style: { left: box.left + left } };
        const triangles = (
          <span className="mark-tones">
            {tones.map((tone) => (
              <i key={tone} className={`tone-${tone}`} />
            ))}
          </span>
        );
        if (near.length === 1) {
          return (
            <Tooltip key={first.id} label={textOf(first)} {...TOOLTIP}>
              <Link to={first.to} aria-label={first.title} {...look}>
                {triangles}
              </Link>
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
                  {triangles}
                </button>
              </Tooltip>
            </Menu.Target>
            <Menu.Dropdown className="mark-list">
              {near.length > LISTED_MAX && <Menu.Label>The newest {LISTED_MAX}. Zoom in for the others.</Menu.Label>}
              {near.slice(-LISTED_MAX).map((mark) => (
                <Menu.Item
                  key={mark.id}
                  component={Link}
                  to={mark.to}
                  leftSection={<i className={`tone-${mark.tone}`} />}
                >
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
