import { usePrefs } from "../../app/prefs";
import { isRelative, type Range, rangeIn } from "../../lib/graphs/range";
import { useQueryString } from "./useQueryString";

/**
 * The period of a table: as parameters of the API, and as the props of its `RangePicker`. The address keeps `last-month` in words, so
 * that a bookmark is right next month, too.
 */
export function usePeriod(usualFrom: string) {
  const { params, change } = useQueryString();
  const { zone } = usePrefs();
  const range = rangeIn(params.get("from") || usualFrom, params.get("to") ?? undefined, zone) as Range;
  const set = (next: Range | null) =>
    change({ from: next?.from ?? null, to: next && !isRelative(next) ? next.to : null });
  return {
    asked: { from: range.from, to: isRelative(range) ? undefined : range.to },
    picker: { range, onChange: set, onPeriod: set },
  };
}
