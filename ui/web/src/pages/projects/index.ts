export { ProjectPage } from "./ProjectPage";
export { Projects } from "./Projects";
