import type { Schemas } from "../../api/client";

export type Variable = Schemas["DashboardVariable"];
export type Row = Schemas["DashboardRow"];
export type Panel = Schemas["Panel"];
export type Query = Schemas["PanelQuery"];
export type Threshold = Schemas["PanelThreshold"];
export type Mapping = Schemas["ValueMapping"];
export type TableColumn = Schemas["TableColumn"];
export type Style = Schemas["SeriesStyle"];

/** The place and size of a panel within its row, in cells of the grid. */
export type Box = NonNullable<Panel["at"]>;

/** A dashboard without the fields that the API writes, whether it is stored, built in or being edited. */
export type Dashboard = { name: string } & Partial<
  Pick<Schemas["Dashboard"], "description" | "labels" | "title" | "cluster" | "range" | "variables" | "rows">
>;

/** Which panel of which row, both counted from 0. */
export interface Spot {
  row: number;
  panel: number;
}
