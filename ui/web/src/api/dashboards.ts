import { useQuery } from "@tanstack/react-query";
import { nameFor, withNewPanel } from "../lib/dashboards/edit";
import type { Dashboard, Panel } from "../lib/dashboards/types";
import { send } from "./client";
import { type Document, writable } from "./kinds";
import { client, object, objects } from "./queries";
import { useRights } from "./rights";

const PATH = "/api/v1/dashboards";

export type Stored = Dashboard & Document;

function pathOf(name: string): string {
  return `${PATH}/${encodeURIComponent(name)}`;
}

/** The page that opens next shows the new version at once. */
function remember(stored: Stored): Stored {
  client.setQueryData(object("dashboard", stored.name).queryKey, stored);
  void client.invalidateQueries({ queryKey: objects("dashboard").queryKey });
  return stored;
}

/** If its name is empty, it gets a free one from its title. */
export async function createDashboard(dashboard: Dashboard): Promise<Stored> {
  const taken = (await client.fetchQuery(objects("dashboard"))).map(({ name }) => name);
  const name = dashboard.name || nameFor(dashboard.title ?? "", taken);
  return remember(await send<Stored>("POST", PATH, { ...dashboard, name }));
}

/** Fails with status 412 if somebody else has saved it since `version`. */
export async function replaceDashboard(name: string, version: number | undefined, dashboard: Dashboard) {
  return remember(await send<Stored>("PUT", pathOf(name), dashboard, { "if-match": `"${version}"` }));
}

export async function deleteDashboard({ name, version }: Stored): Promise<void> {
  await send("DELETE", pathOf(name), undefined, { "if-match": `"${version}"` });
  await client.invalidateQueries({ queryKey: objects("dashboard").queryKey });
}

/** Adds a panel to the newest version of a dashboard. */
export async function addPanel(name: string, panel: Panel): Promise<Stored> {
  const stored = await send<Stored>("GET", pathOf(name));
  return replaceDashboard(name, stored.version, withNewPanel(writable(stored) as Dashboard, panel));
}

/** The clusters to which this person may give a dashboard. `first` is set if their dashboards must have one. */
export function useOwnClusters(): { names: string[]; first: string | undefined } {
  const may = useRights();
  const all = useQuery(objects("cluster")).data ?? [];
  const names = all.map(({ name }) => name).filter((cluster) => may("admin", { cluster }));
  return { names, first: may("admin") ? undefined : names[0] };
}
