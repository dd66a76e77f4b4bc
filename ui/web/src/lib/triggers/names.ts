/** Names of the objects that a form makes. */

const LENGTH_MAX = 63;

/** What is wrong with the name of a new object, if anything. */
export function nameError(name: string, taken: readonly string[]): string | undefined {
  if (name === "") {
    return "Give it a name.";
  }
  if (!/^[a-z0-9][a-z0-9._-]*$/.test(name) || name.length > LENGTH_MAX) {
    return "Use up to 63 lower-case letters, digits, hyphens, underscores and dots. Begin with a letter or a digit.";
  }
  return taken.includes(name) ? "This name is taken." : undefined;
}

/** `wanted`, with a number at its end if it is taken. */
export function freeName(wanted: string, taken: readonly string[], joint = "-"): string {
  for (let count = 1; ; count += 1) {
    const end = count === 1 ? "" : `${joint}${count}`;
    const name = wanted.slice(0, LENGTH_MAX - end.length) + end;
    if (!taken.includes(name)) {
      return name;
    }
  }
}
