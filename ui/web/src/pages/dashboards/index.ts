export { BuiltInPage, DashboardPage, FromAdmin } from "./DashboardPage";
export { Dashboards } from "./Dashboards";
export { Import } from "./Import";
