/**
 * Which series are hidden after a click on one in the legend: all others, or none if it was shown alone already. With
 * `isToggle` the click hides or shows that series only.
 */
export function hiddenAfter(
  hidden: ReadonlySet<string>,
  labels: readonly string[],
  clicked: string,
  isToggle: boolean,
): Set<string> {
  if (isToggle) {
    const next = new Set(hidden);
    if (!next.delete(clicked)) {
      next.add(clicked);
    }
    return next;
  }
  const isAlone = hidden.size === labels.length - 1 && !hidden.has(clicked);
  return new Set(isAlone ? [] : labels.filter((label) => label !== clicked));
}

/** The series that the address hides. If those that it shows alone are gone, all are shown. */
export function hiddenIn(params: URLSearchParams, labels: readonly string[]): Set<string> {
  const [only, hide] = [params.getAll("only"), params.getAll("hide")];
  const isOnly = labels.some((label) => only.includes(label));
  return new Set(labels.filter((label) => (isOnly ? !only.includes(label) : hide.includes(label))));
}

/** The address names the shown or the hidden series, whichever are fewer. */
export function withHidden(params: URLSearchParams, labels: readonly string[], hidden: ReadonlySet<string>) {
  const shown = labels.filter((label) => !hidden.has(label));
  const named =
    shown.length > 0 && shown.length <= hidden.size
      ? shown.map((label) => ["only", label])
      : [...hidden].map((label) => ["hide", label]);
  return new URLSearchParams([...[...params].filter(([key]) => key !== "only" && key !== "hide"), ...named]);
}
