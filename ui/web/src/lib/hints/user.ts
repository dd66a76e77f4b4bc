import { type Hints, ROLE } from "./hint";

export const user: Hints = {
  role: ROLE,
  password: "At least 8 characters. For an existing user, leave it empty to keep the present one.",
};
