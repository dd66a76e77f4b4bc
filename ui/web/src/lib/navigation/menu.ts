/** An entry of the menu: its path, and other paths that belong to it. */
interface Place {
  to: string;
  under?: readonly string[];
}

/** The entry that a path belongs to: the one with the longest match. */
export function placeOf<P extends Place>(places: readonly P[], path: string): P | undefined {
  let best: { place: P; length: number } | undefined;
  for (const place of places) {
    for (const begin of [place.to, ...(place.under ?? [])]) {
      const isIn = path === begin || (begin !== "/" && path.startsWith(`${begin}/`));
      if (isIn && begin.length > (best?.length ?? 0)) {
        best = { place, length: begin.length };
      }
    }
  }
  return best?.place;
}

/** An entry and its tabs, if the path is that of one of them, or of a list of objects under it. Pages further down have none. */
export function tabsAt<P extends Place & { tabOf?: string }>(places: readonly P[], path: string): P[] {
  const here = places.find(({ to, under }) => to === path || (path.startsWith("/admin/") && under?.includes(path)));
  const first = here && (here.tabOf ?? here.to);
  return first ? [...places.filter(({ to }) => to === first), ...places.filter(({ tabOf }) => tabOf === first)] : [];
}
