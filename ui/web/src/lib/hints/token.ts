import type { Hints } from "./hint";
import { GROUPS, RIGHTS } from "./rights";

export const token: Hints = {
  ...RIGHTS,
  groups: GROUPS,
  expires: "A time from now, such as 90d. If empty, the token never expires.",
};
