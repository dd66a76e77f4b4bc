import { usePrefs } from "../../app/prefs";
import { When } from "../../components/parts";
import { timeIn } from "../../lib/schedules/zones";

/** The next times in the zone of their schedule, and in that of the reader if it differs. */
export function TimeList({ times, zone }: { times: string[]; zone: string }) {
  const own = usePrefs().zone === "utc" ? "UTC" : undefined;
  if (times.length === 0) {
    return <p className="quiet">The schedule will not run again.</p>;
  }
  return (
    <ul aria-label="Next times" className="num">
      {times.map((time) => {
        const [there, here] = [timeIn(zone, time), timeIn(own, time)];
        const [day, clock] = here.split(", ");
        return (
          <li key={time}>
            {there}
            <span className="quiet">
              {" · "}
              <When at={time} />
              {here !== there &&
                ` · ${there.startsWith(`${day},`) ? "" : `${here.slice(0, 3)} `}${clock} ${own ?? "here"}`}
            </span>
          </li>
        );
      })}
    </ul>
  );
}
