import { expect, it } from "vitest";
import { wrongPortText } from "./wrongPort";

/** The details are those of a real peer. */
const overSsh = (why: string) => ({
  profile: { port: 8080, transport: "rmi-over-ssh" as const },
  test: { detail: `127.0.0.1:8080: ${why}` },
});
const directly = (why: string) => ({ profile: { port: 8080 }, test: { detail: `10.0.0.5:8080: ${why}` } });
const CLOSED = overSsh("nothing listens on this port");
const REFUSED = directly("Connection refused");

it("says that nothing listens on a port, and where the right one is written", () => {
  expect(wrongPortText([CLOSED, REFUSED])).toMatch(/^Nothing listens on port 8080\..*jmxremote\.port/);
});

it("suspects a firewall too if the port was only tried from the peer", () => {
  expect(wrongPortText([REFUSED])).toMatch(/^The peer can't connect to port 8080\..*firewall/);
});

it.each([
  "EOFException",
  "what answers there does not speak RMI, or wants TLS",
  "no answer in time: SocketTimeoutException: Read timed out",
])("takes `%s` for the port of another protocol", (why) => {
  expect(wrongPortText([overSsh(why), REFUSED])).toMatch(/^Port 8080 is open, but does not answer as JMX\./);
  expect(wrongPortText([CLOSED, directly(why)])).toMatch(/^Port 8080 is open/);
});

it("does not blame the port for other failures", () => {
  const noSsh = { ...CLOSED, test: { detail: "10.0.0.5:22: Connection refused" } };
  expect(wrongPortText([noSsh, REFUSED])).toBeNull();
  expect(wrongPortText([CLOSED, directly("its certificate is not trusted: PKIX path building failed")])).toBeNull();
  expect(wrongPortText([{ ...REFUSED, profile: {} }])).toBeNull();
});
