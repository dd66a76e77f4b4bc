/** Something that the search box can find. */
export interface Findable {
  to: string;
  text: string;
  what: string;
  more?: string | undefined;
}

/** How well a thing matches the typed words, in any order. It is highest if the name begins with them, and 0 if one is missing. */
export function score(thing: Findable, typed: string): number {
  const words = searchWords(typed);
  const name = thing.text.toLowerCase();
  const all = `${name} ${thing.what} ${thing.more ?? ""}`.toLowerCase();
  let sum = 1;
  for (const word of words) {
    if (name === word) {
      sum += 100;
    } else if (name.startsWith(word)) {
      sum += 50;
    } else if (name.includes(word)) {
      sum += 25;
    } else if (all.includes(word)) {
      sum += 5;
    } else {
      return 0;
    }
  }
  return sum - name.length / 1000;
}

export function find(things: readonly Findable[], typed: string, max = 30): Findable[] {
  return things
    .map((thing) => ({ thing, fits: score(thing, typed) }))
    .filter(({ fits }) => fits > 0)
    .sort((a, b) => b.fits - a.fits)
    .slice(0, max)
    .map(({ thing }) => thing);
}

/** What the search box offers: a run if its number was typed, all things that fit, and a search in outputs. */
export function resultsFor(things: readonly Findable[], typed: string): Findable[] {
  const text = typed.trim();
  const run = /^#?\d+$/.test(text) ? [{ to: `/runs/${text.replace("#", "")}`, text: `Run ${text}`, what: "run" }] : [];
  const output = { to: `/outputs?search=${encodeURIComponent(text)}`, text: `“${text}”`, what: "in last outputs" };
  return [...run, ...find(things, typed), ...(text ? [output] : [])];
}

/** The words of a search, in lower case. */
export function searchWords(typed: string): string[] {
  return typed.toLowerCase().split(/\s+/).filter(Boolean);
}
