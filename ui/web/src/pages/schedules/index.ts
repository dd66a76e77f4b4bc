export { SchedulePage } from "./SchedulePage";
export { Schedules } from "./Schedules";
