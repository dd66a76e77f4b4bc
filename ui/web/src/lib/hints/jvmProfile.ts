import { type Hints, withRare } from "./hint";

const RARE = ["tls_server_name", "trust_store", "trust_store_password", "labels"];

const hasPort = ({ transport }: Record<string, unknown>) => transport !== "hsperfdata";

export const PROCESS_HINT =
  "Its systemd unit, main class, JAR or one of its arguments, such as tomcat10.service. * stands for any text.";

export const jvmProfile: Hints = withRare(RARE, {
  port: { hint: "The port of JMX or Jolokia on the host.", isFor: hasPort },
  process: { hint: PROCESS_HINT, isFor: (profile) => !hasPort(profile) },
  user: { hint: "Only if the JVM asks for a login.", isFor: hasPort },
  password: { hint: "", isFor: hasPort },
  tls: { label: "Use TLS", hint: "Turn this on if the JVM requires it.", isFor: hasPort },
  tls_server_name: {
    label: "Name in the certificate",
    hint: "Only if it differs from the host's address. {host} stands for that address, as in {host}.example.org.",
  },
  transport: {
    hint: "Through SSH, no other port must be open. Jolokia needs its agent in the JVM. Without a port, the JVM needs no restart, but shows no MBeans. If empty, plain JMX.",
    options: {
      rmi: "plain JMX (RMI)",
      "rmi-over-ssh": "JMX through SSH",
      jolokia: "Jolokia",
      "jolokia-over-ssh": "Jolokia through SSH",
      hsperfdata: "without a port (hsperfdata)",
    },
  },
  trust_store:
    "For TLS: the certificates to trust, as PEM, PKCS #12 or JKS. If empty, the certificates that Java or the system trusts.",
  trust_store_password: "Only for PKCS #12 or JKS.",
  url: {
    hint: "A full URL instead of the port, such as http://{host}:8778/jolokia/. {host} stands for the host's address.",
    isFor: hasPort,
  },
});
