import type { Hints } from "./hint";

export const sshProfile: Hints = {
  port: "A host can have its own port instead.",
  user: "The account on the hosts, such as ops.",
  key: { label: "Private key", hint: "Ed25519, ECDSA or RSA. Give a key, a password or both." },
  passphrase: "Only if the key is encrypted.",
  password: "Only if the hosts accept passwords.",
  sudo_password: "Only if sudo asks for one.",
  host_key: {
    label: "Hosts to trust",
    hint: "Trusting the first key is easiest; known keys are safer. A host whose key has changed is always refused.",
    options: {
      strict: "only those whose key is recorded",
      "accept-new": "record the first key of a new host",
      pinned: "only those with these keys…",
    },
  },
  "host_key.pinned": { label: "Host keys" },
  jump: { label: "Jump host", hint: "Only if the peers cannot reach the hosts directly." },
};
