import type { UseQueryOptions } from "@tanstack/react-query";
import { type ComponentType, lazy } from "react";
import type { IconName } from "../components/Icon";
import type { Findable } from "../lib/navigation/find";
import type { Need } from "../lib/plane/rights";
import { useArrival } from "./TypedAhead";

/** What the `page.ts` of each folder in `pages` exports: its routes, and how people find them. */
export interface Page {
  routes: { path: string; Content: ComponentType }[];
  /** Entries of the menu. The search finds them, too. */
  menu?: Entry[];
  /** Pages without an entry in the menu that the search finds. */
  found?: Wanted[];
  /** Objects of the API that the search finds. */
  things?: Things[];
}

export type Entry = Line | Tab;

/** A line of the menu. */
export interface Line extends Place {
  icon: IconName;
  /** The text of its own tab, if that is not `text`. */
  tab?: string;
  tabOf?: never;
}

/** An entry that is shown as a tab on the page of a line. */
interface Tab extends Place {
  /** The path of that line. */
  tabOf: string;
  tab?: never;
}

interface Place {
  to: string;
  text: string;
  /** Other paths at which this entry is marked as the present one. */
  under?: string[];
  /** The keys that open it after `g`, a letter each. The first is listed. */
  key?: string;
  /** Other words by which the search finds it. */
  more?: string;
  /** Only people with this right see it. */
  needs?: Need;
}

/** A result of the search. If it `needs` a right, only people with that right see it. */
export interface Wanted extends Findable {
  needs?: Need | undefined;
}

export type Things = UseQueryOptions<unknown, Error, Wanted[]>;

/** Makes search results from a list of the API. */
export function things<T>(query: { queryKey: readonly unknown[] }, find: (thing: T) => Wanted[]): Things {
  // The search reads many lists, whose types differ.
  return { ...query, select: (all: unknown) => (all as T[]).flatMap(find) } as Things;
}

/** A page that is loaded when somebody opens it. */
export function later<M>(load: () => Promise<M>, pick: (module: M) => ComponentType): ComponentType {
  return lazy(async () => {
    const Content = pick(await load());
    const Arrived = () => {
      useArrival();
      return <Content />;
    };
    return { default: Arrived };
  });
}
