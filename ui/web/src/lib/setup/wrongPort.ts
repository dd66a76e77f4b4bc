/** Tells from the failed tests of a JVM whether its port is the likely cause. The API has one code for all such failures. */

import type { Profile } from "./jvm";

interface Try {
  profile: Pick<Profile, "port" | "transport">;
  test: { detail: string };
}

const CLOSED = /nothing listens|connection refused|connect timed out/i;
/** Something has accepted the connection, and then closed it, kept silent, or spoken another protocol. */
const NOT_JMX = /EOFException|connection reset|read timed out|does not speak RMI/i;

const RIGHT_PORT = "the port from the JVM's property `com.sun.management.jmxremote.port`";

/** The cause and what to do; `null` if something else has failed, such as SSH or a certificate. */
export function wrongPortText(tries: readonly Try[]): string | null {
  const port = tries[0]?.profile.port;
  const details = tries.map(({ test }) => test.detail);
  const isOfPort = (detail: string) => detail.includes(`:${port}: `) && (CLOSED.test(detail) || NOT_JMX.test(detail));
  if (!port || !details.every(isOfPort)) {
    return null;
  }
  if (details.some((detail) => NOT_JMX.test(detail))) {
    return `Port ${port} is open, but does not answer as JMX. It probably serves something else, such as HTTP. Enter ${RIGHT_PORT}. If that is ${port}, the JVM needs TLS or is stuck.`;
  }
  return tries.some(({ profile }) => profile.transport === "rmi-over-ssh")
    ? `Nothing listens on port ${port}. Check that the JVM runs, and enter ${RIGHT_PORT}.`
    : `The peer can't connect to port ${port}. Check that the JVM runs, and enter ${RIGHT_PORT}. If that is ${port}, a firewall may block it, or it is open only on the host itself.`;
}
