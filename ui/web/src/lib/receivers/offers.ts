/** The settings without which messages reach nobody, or have no links. */

import type { Schemas } from "../../api/client";

type Settings = Pick<Schemas["Settings"], "notify" | "public_url">;

interface Offer {
  key: keyof Settings;
  label: string;
  description: string;
}

function lacks(settings: Settings, key: keyof Settings): boolean {
  return !settings[key]?.length;
}

/** What the form of a new receiver offers to set. */
export function offersFor(settings: Settings, address: string): Offer[] {
  const all: Offer[] = [
    {
      key: "notify",
      label: "Make it the default receiver",
      description: "It gets the notifications of all triggers, schedules and jobs that choose no receiver.",
    },
    { key: "public_url", label: "Link messages to this page", description: `The links lead to ${address}.` },
  ];
  return all.filter(({ key }) => lacks(settings, key));
}

/** The change for the chosen offers. It keeps what somebody else has set meanwhile. */
export function patchOf(
  settings: Settings,
  chosen: readonly (keyof Settings)[],
  { receiver, address }: { receiver: string; address: string },
): Settings {
  const values = { notify: [receiver], public_url: address };
  return Object.fromEntries(chosen.filter((key) => lacks(settings, key)).map((key) => [key, values[key]]));
}
