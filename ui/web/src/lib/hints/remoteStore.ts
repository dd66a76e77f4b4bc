import { type Hints, SECRET_ONLY, withRare } from "./hint";

const RARE = ["tenant", "username", "password", "token", "ca", "labels"];

export const remoteStore: Hints = withRare(RARE, {
  url: "The URL at which the store accepts Prometheus's remote write.",
  counters: "The store gets all series of these counters. Their type must be linux, scrape or remote-write.",
  keep: {
    label: "Metrics that the peers keep too",
    hint: "Regular expressions for whole names. If empty, all metrics. Dashboards and Explore show only these metrics, and the metrics that triggers, scaling policies and counters read.",
  },
  tenant: "Only for Mimir or Thanos.",
  username: { label: "Log in as", hint: "Only for basic authentication, with a password." },
  password: SECRET_ONLY,
  token: { label: "Bearer token", hint: "Instead of a user and a password.", ...SECRET_ONLY },
  ca: { label: "Trusted certificates", hint: "In PEM. Needed only if the store has a private certificate." },
});
