import { type Hints, withRare } from "./hint";

const RARE = ["tls_server_name", "trust_store", "trust_store_password", "labels"];

export const jvmProfile: Hints = withRare(RARE, {
  port: "The port of JMX or Jolokia on the host.",
  user: "Only if the JVM asks for a login.",
  password: "",
  tls: { label: "Use TLS", hint: "Turn this on if the JVM requires it." },
  tls_server_name: {
    label: "Name in the certificate",
    hint: "Only if it differs from the host's address. {host} stands for that address, as in {host}.example.org.",
  },
  transport: {
    hint: "Through SSH, no other port must be open. Jolokia needs its agent in the JVM. If empty, plain JMX.",
    options: { rmi: "plain JMX (RMI)", "rmi-over-ssh": "JMX through SSH", jolokia: "Jolokia" },
  },
  trust_store:
    "For TLS: the certificates to trust, as PEM, PKCS #12 or JKS. If empty, the certificates that Java or the system trusts.",
  trust_store_password: "Only for PKCS #12 or JKS.",
  url: "A full URL instead of the port, such as http://{host}:8778/jolokia/. {host} stands for the host's address.",
});
