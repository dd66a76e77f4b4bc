/** The flags that `rscaler nodes add` prints for a JVM without a port. */
const FLAGS = `-Dcom.sun.management.jmxremote.port=9010
-Dcom.sun.management.jmxremote.rmi.port=9010
-Dcom.sun.management.jmxremote.host=127.0.0.1
-Dcom.sun.management.jmxremote.authenticate=false
-Dcom.sun.management.jmxremote.ssl=false
-Djava.rmi.server.hostname=127.0.0.1`;

/** How to give a JVM a port for JMX. */
export function Flags() {
  return (
    <div className="card pad stack">
      <strong>If the JVM has no port for JMX</strong>
      <p className="quiet">
        Restart it with these flags. For Tomcat, put them into <code>CATALINA_OPTS</code>.
      </p>
      <pre>{FLAGS}</pre>
      <p className="quiet small">
        rscaler reaches this port through SSH, and other machines can't reach it. But every user of the host can then
        control the JVM.
      </p>
    </div>
  );
}
