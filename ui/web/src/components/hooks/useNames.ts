import { useQuery } from "@tanstack/react-query";
import type { Schemas } from "../../api/client";
import type { Kind } from "../../api/kinds";
import { objects } from "../../api/queries";
import { useRights } from "../../api/rights";
import { isPlain } from "../../lib/fleet/fleet";
import { MESSAGE_TYPES } from "../../lib/triggers/messages";

/** The names that a field may take: of all objects of a kind, or of those with these types; empty for `null`. */
export function useNames(kind: Kind | null, type?: string | string[]): string[] {
  const query = useQuery({ ...objects(kind ?? "cluster"), enabled: kind !== null });
  const isMeant = (one: object) => type === undefined || ("type" in one && [type].flat().includes(String(one.type)));
  const isUsable = (one: object) => kind !== "counter" || type !== undefined || isPlain(one as Schemas["Counter"]);
  return kind === null ? [] : (query.data ?? []).filter((one) => isMeant(one) && isUsable(one)).map((one) => one.name);
}

/** The names of the actions that send messages. */
export function useReceivers(): string[] {
  const actions = useQuery(objects("action")).data ?? [];
  return actions.filter(({ type }) => MESSAGE_TYPES.includes(type)).map(({ name }) => name);
}

/** The names of the clusters and the hosts on which the person is an operator. */
export function useOperatedPlaces() {
  const may = useRights();
  return {
    clusters: useNames("cluster").filter((cluster) => may("operator", { cluster })),
    hosts: useNames("node").filter((node) => may("operator", { node })),
  };
}
