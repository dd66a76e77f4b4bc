import type { Schemas } from "../../api/client";

/** Something that a person should look at. */
export interface Concern {
  /** Unique, and the same as long as the concern lasts. */
  id: string;
  /** The name of the object that it is about, and the page that shows more. */
  what: string;
  to: string;
  state: string;
  cause: string;
  since: string | null;
  /** The label of the button that leads to `to`. */
  act: string;
  /** The name of the maintenance window because of which it can wait. */
  muted?: string | null | undefined;
  /** The mute or the drain that holds back its notifications. */
  hold?: Schemas["Hold"] | null | undefined;
  /** Identifies each failure, if all are over. Only such a concern can be dismissed. */
  past?: string[];
  /** Who takes care of it. */
  acknowledged?: Schemas["Acknowledgement"] | null | undefined;
  /** Since when no reading has shown whether it lasts. */
  unmeasured?: string | null | undefined;
  /** The first of the troubles that it stands for. They have the same fix. */
  trouble?: Schemas["Trouble"];
  /** Its incident, if it has exactly one. */
  incident?: Schemas["Incident"] | undefined;
}
