/** What a new trigger begins with: a PromQL expression with its unit, or a counter. */
export interface AlertOn {
  query?: string | null | undefined;
  unit?: string | null | undefined;
  counter?: string | null | undefined;
  cluster?: string | null | undefined;
}

/** The address of the form for a new trigger. */
export function alertPath(on: AlertOn = {}): string {
  const given = Object.entries(on).filter((entry): entry is [string, string] => Boolean(entry[1]));
  return `/admin/triggers/+new${given.length > 0 ? `?${new URLSearchParams(given)}` : ""}`;
}
