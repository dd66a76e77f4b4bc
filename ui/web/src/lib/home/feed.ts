import type { Schemas } from "../../api/client";
import { eventTone, isNews } from "../plane/events";

type Event = Schemas["Event"];

/** Adding a host takes several writes. Those within this many ms count as one. */
const ADDING_MS = 30_000;

/**
 * The events for Home, the newest first. Routine is left to Runs and the audit log: runs that began by themselves or went well,
 * the stages of machines, and all but the last change of a cluster's size or of an object.
 */
export function notable(events: readonly Event[]): Event[] {
  const seen = new Set<string>();
  const added = new Map(
    events.filter(({ type, object }) => type === "created" && object === "node").map((one) => [one.name, one]),
  );
  return events.filter((event) => {
    const { type, object, name, actor } = event;
    const creation = type === "host-key" || (type === "updated" && object === "node") ? added.get(name) : undefined;
    if (creation?.actor === actor && Date.parse(event.at) - Date.parse(creation.at) < ADDING_MS) {
      return false;
    }
    switch (type) {
      case "machine":
        return false;
      case "run-started":
        return /^(user|token|oidc)\//.test(actor);
      case "run-finished":
        return eventTone(event) !== "ok";
      case "scaled":
      case "updated": {
        const key = [type, object, name, eventTone(event)].join();
        const isLast = !seen.has(key);
        seen.add(key);
        return isLast;
      }
      default:
        return isNews(event);
    }
  });
}
