import { type Hints, withRare } from "./hint";

const RARE = ["certificate", "sudo_password", "host_authorities", "legacy_algorithms", "jump", "labels"];

export const sshProfile: Hints = withRare(RARE, {
  port: "A host can have its own port instead.",
  user: "The account on the hosts, such as ops.",
  key: { label: "Private key", hint: "Ed25519, ECDSA or RSA. Give a key, a password or both." },
  passphrase: { hint: "Only if the key is encrypted.", isFor: (profile) => "key" in profile },
  certificate: "Only if an authority has signed the key: the content of its -cert.pub file.",
  password: "Only if the hosts accept passwords.",
  sudo_password: "Only if sudo asks for one.",
  host_key: {
    label: "Hosts to trust",
    hint: "Trusting the first key is easiest; known keys are safer. A host whose key has changed is refused, unless an authority has certified it.",
    options: {
      strict: "only hosts whose key is recorded",
      "accept-new": "record the first key of a new host",
      pinned: "only hosts with these keys…",
    },
  },
  "host_key.pinned": { label: "Host keys" },
  host_authorities: "The public keys of authorities that sign host certificates, one on each line.",
  legacy_algorithms: { label: "Old algorithms", hint: "Only for old servers that support no modern algorithms." },
  jump: { label: "Jump host", hint: "Only if the peers cannot reach the hosts directly." },
});
