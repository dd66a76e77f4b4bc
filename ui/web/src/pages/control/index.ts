/** Runs, tasks and their output. */
export { NewRun } from "./newRun/NewRun";
export { Runs } from "./Runs";
export { RunPage } from "./run/RunPage";
export { TaskPage } from "./TaskPage";
