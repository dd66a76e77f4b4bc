import { type Schemas, send } from "../../api/client";

export type ConnectionTest = Schemas["ConnectionTest"];
export type OfferedKey = NonNullable<Schemas["ConnectionStep"]["host_key"]>;

const STEPS: Record<Schemas["ConnectionStage"], [done: string, failed: string]> = {
  credentials: ["The SSH profile can be read", "The SSH profile can't be used"],
  "jump-host": ["The jump host accepts the log-in", "The jump host can't be reached"],
  name: ["The host name has an address", "The host name has no address"],
  connect: ["An SSH server answers", "No SSH server answers"],
  "host-key": ["The host key is trusted", "The host key is not trusted"],
  login: ["Logged in", "The host refuses the log-in"],
  shell: ["It runs scripts", "It does not run scripts"],
  sudo: ["Became root by sudo", "Can't become root by sudo"],
};

export function stepTitle({ step, ok }: Schemas["ConnectionStep"]): string {
  return STEPS[step][ok ? 0 : 1];
}

/** The key that a host has shown, if the test failed because it is not trusted. */
export function offeredKey({ steps }: ConnectionTest): OfferedKey | undefined {
  return steps.find(({ ok }) => !ok)?.host_key ?? undefined;
}

export function testSaved(node: string): Promise<ConnectionTest> {
  return send("POST", `/api/v1/nodes/${encodeURIComponent(node)}/test-connection`);
}

/** Tests a host by its document, saved or not. The keys that are recorded under its name count. */
export function testDocument(node: object, signal?: AbortSignal): Promise<ConnectionTest> {
  return send("POST", "/api/v1/nodes/test-connection", node, {}, signal);
}

/** Reads a JVM once on a saved host. The profile need not be saved. */
export function testJvm(node: string, profile: object, signal?: AbortSignal): Promise<Schemas["JvmTest"]> {
  return send("POST", `/api/v1/nodes/${encodeURIComponent(node)}/test-jvm`, profile, {}, signal);
}

/** Makes this the only trusted key of a host. */
export function trust(node: string, { key }: OfferedKey): Promise<unknown> {
  return send("PUT", `/api/v1/nodes/${encodeURIComponent(node)}/host-keys`, { keys: [key] });
}

/** The command that prints the fingerprint of this key on the host itself. */
export function fingerprintCommand({ key }: OfferedKey): string {
  const type = /^\S*?(ed25519|ecdsa)/.exec(key)?.[1] ?? "rsa";
  return `ssh-keygen -lf /etc/ssh/ssh_host_${type}_key.pub`;
}
