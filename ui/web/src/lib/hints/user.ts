import type { Hints } from "./hint";
import { GROUPS, RIGHTS } from "./rights";

export const user: Hints = {
  ...RIGHTS,
  groups: GROUPS,
  password: "At least 8 characters. For an existing user, leave it empty to keep the present password.",
};
