/** The times of a crontab in words. All functions take them as the API stores them: five fields, and no nicknames. */

import cronstrue from "cronstrue";

/** How many values minutes, hours and months have. Days have no such number: months differ, and nothing divides a week. */
const ROUNDS = [60, 24, null, 12, null];

/** The times in words; `null` if the words of the library would say something else than the peers do. */
export function cronText(cron: string): string | null {
  const fields = cron.trim().split(/\s+/);
  if (fields.length !== ROUNDS.length || !fields.every(hasEvenSteps) || isAmbiguous(fields)) {
    return null;
  }
  try {
    const text = cronstrue.toString(fields.join(" "), { use24HourTimeFormat: true });
    const isDaily = fields.slice(2).every((field) => field === "*");
    return isDaily ? text.replace(/^At (?=\d\d:)/, "Every day at ") : text;
  } catch {
    return null;
  }
}

/** A step that does not divide its round leaves a shorter gap at the end, so it is not “every 7 minutes”. */
function hasEvenSteps(field: string, at: number): boolean {
  const round = ROUNDS[at];
  const step = /^\*\/(\d+)$/.exec(field)?.[1];
  return field === "*" || !/[/*]/.test(field) || (typeof round === "number" && round % Number(step) === 0);
}

function isAmbiguous([minute = "", hour = "", day = "", , weekday = ""]: string[]): boolean {
  // A day must fit either field, but the words read as if it had to fit both.
  const hasBothDays = day !== "*" && weekday !== "*";
  // “Every 5 minutes, at 03:00” means the whole hour.
  const namesHourAsTime =
    !/^\d+$/.test(minute) && !/^(\*|\d+-\d+)$/.test(hour) && !(/^(\*|\d+-\d+$)/.test(minute) && /^\d+$/.test(hour));
  const mixesHours = hour.includes(",") && hour.includes("-");
  const listsSpecialDays = [day, weekday].some((field) => field.includes(",") && /L|\dW|#/i.test(field));
  return hasBothDays || namesHourAsTime || mixesHours || listsSpecialDays;
}

export interface Pitfall {
  text: string;
  /** What was probably meant. */
  instead?: string;
}

/** What people often don't expect of these times. `mostADay` is how many runs they give on a day at most. */
export function pitfallsOf(cron: string, mostADay: number): Pitfall[] {
  const fields = cron.trim().split(/\s+/);
  const [minute = "", hour = "", day = "*", , weekday = "*"] = fields;
  const found: Pitfall[] = [];
  if (minute === "*" && fields.some((field) => field !== "*")) {
    found.push({
      text: `The first field is \`*\`, so it runs every minute: up to ${mostADay} times a day.`,
      instead: ["0", hour === "*" ? "0" : hour, ...fields.slice(2)].join(" "),
    });
  }
  if (!day.startsWith("*") && !weekday.startsWith("*")) {
    found.push({
      text: "The schedule runs on each day that matches the day of the month or the day of the week. A day need not match both.",
    });
  }
  for (const [at, round] of ["hour", "day", "month", "year", "week"].entries()) {
    const field = fields[at] ?? "";
    if (/^\*\/\d+$/.test(field) && field !== "*/1" && !hasEvenSteps(field, at)) {
      found.push({
        text: `\`${field}\` starts again each ${round}, so the gaps differ. For equal gaps, use an interval.`,
      });
    }
  }
  return found;
}

export const PRESETS = [
  { label: "Every 15 minutes", cron: "*/15 * * * *" },
  { label: "Hourly", cron: "0 * * * *" },
  { label: "Nightly", cron: "0 3 * * *" },
  { label: "Weekdays", cron: "0 7 * * mon-fri" },
  { label: "Weekly", cron: "0 3 * * sun" },
  { label: "Monthly", cron: "0 3 1 * *" },
];
