import { type Hints, ROLE } from "./hint";

export const token: Hints = {
  role: ROLE,
  expires: "A time from now, such as 90d. If empty, it never expires.",
};
