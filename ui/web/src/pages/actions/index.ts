export { ActionPage } from "./ActionPage";
export { Actions } from "./Actions";
