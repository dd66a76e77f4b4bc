/** Time zones by their names, such as `Europe/Madrid`. */

const plain = (text: string) => text.trim().toLowerCase().replaceAll("_", " ");

/** The zones whose names contain a text, so that `new york` finds `America/New_York`. */
export function zonesWith(zones: readonly string[], typed: string): string[] {
  const wanted = plain(typed);
  return zones.filter((zone) => plain(zone).includes(wanted));
}

/** The only zone with this name or city; otherwise the text as it is. */
export function zoneNamed(zones: readonly string[], typed: string): string {
  const wanted = plain(typed);
  const [only, ...others] = zones.filter((zone) => `/${plain(zone)}`.endsWith(`/${wanted}`));
  return only !== undefined && others.length === 0 ? only : typed;
}

/** `Tue 29 Dec 2026, 03:00` in a zone, or in that of the browser. A zone that the browser does not know gives UTC, and says so. */
export function timeIn(zone: string | undefined, time: string): string {
  const date = new Date(time);
  const format = (options: Intl.DateTimeFormatOptions) => date.toLocaleString("en-GB", { ...options, timeZone: zone });
  try {
    const day = format({ weekday: "short", day: "numeric", month: "short", year: "numeric" }).replace(",", "");
    return `${day}, ${format({ timeStyle: date.getUTCSeconds() === 0 ? "short" : "medium" })}`;
  } catch {
    return `${timeIn("UTC", time)} UTC`;
  }
}
