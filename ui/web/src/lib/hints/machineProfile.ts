import { type Hints, withRare } from "./hint";

type Profile = Record<string, unknown>;

const isPool = (profile: Profile) => !profile["create"] && !profile["list"] && !profile["delete"];
const isScripted = (profile: Profile) => [profile["pool"] ?? []].flat().length === 0;

export const machineProfile: Hints = withRare(["start", "stop", "zones", "types", "sudo", "timeout", "labels"], {
  pool: {
    label: "Standby hosts",
    hint: "Addresses such as 10.0.0.21 or 10.0.0.22:2222. Leave this empty if scripts make the machines.",
    isFor: isPool,
  },
  start: {
    label: "Script that starts a host",
    hint: "The script gets the host's address in $RSCALER_ADDRESS. If empty, the standby hosts must be running already.",
    isFor: isPool,
  },
  stop: { label: "Script that stops a host", hint: "It runs when a host goes back to the pool.", isFor: isPool },
  create: {
    label: "Script that creates a machine",
    hint: "The script must tag the machine with $RSCALER_TOKEN and $RSCALER_OWNER. Exit code 75 means no capacity.",
    isFor: isScripted,
  },
  list: {
    label: "Script that lists the machines",
    hint: "The script must print the machines tagged with $RSCALER_OWNER as a JSON array, each with id, token, state and address.",
    isFor: isScripted,
  },
  delete: {
    label: "Script that deletes a machine",
    hint: "The script gets the ID of the machine in $RSCALER_ID.",
    isFor: isScripted,
  },
  zones: {
    hint: "Machines are spread over these zones. The script gets the zone in $RSCALER_ZONE.",
    isFor: isScripted,
  },
  types: {
    hint: "The script gets the type in $RSCALER_TYPE. If the first type has no capacity, the next is tried.",
    isFor: isScripted,
  },
  node: { label: "Run the scripts on", hint: "A host. If empty, the scripts run in a sandbox on a peer." },
  sudo: { label: "Run as root (sudo)", hint: "Only if the scripts run on a host." },
  env: {
    label: "Environment variables",
    hint: "For the scripts. Only admins see these values.",
  },
  timeout: "Each script is stopped after this time, at most 1h. If empty, 5m.",
});
