import { type Hints, SECRET_ONLY, withRare } from "./hint";

const RARE = ["tenant", "username", "password", "token", "ca", "labels"];

export const remoteStore: Hints = withRare(RARE, {
  url: "Where it takes Prometheus's remote write.",
  counters: "It gets all series of these. They are of the types linux, scrape or remote-write.",
  keep: {
    label: "Metrics that the peers keep too",
    hint: "Regular expressions for whole names. If empty, all. Dashboards and Explore show only these, and those that query counters read.",
  },
  tenant: "Only for Mimir or Thanos.",
  username: { label: "Log in as", hint: "Only for basic authentication, with a password." },
  password: SECRET_ONLY,
  token: { label: "Bearer token", hint: "Instead of a user and a password.", ...SECRET_ONLY },
  ca: { label: "Trusted certificates", hint: "In PEM. Needed only if the store has a private certificate." },
});
