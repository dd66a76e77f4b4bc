import { Button } from "@mantine/core";
import { Fold } from "../../../components/form/Fold";

const FLAGS = `-Dcom.sun.management.jmxremote.port=PORT
-Dcom.sun.management.jmxremote.rmi.port=PORT
-Dcom.sun.management.jmxremote.host=127.0.0.1
-Dcom.sun.management.jmxremote.authenticate=false
-Dcom.sun.management.jmxremote.ssl=false
-Djava.rmi.server.hostname=127.0.0.1`;

/** The two ways to a JVM that has no port for JMX. `onProcess` chooses the first, unless that is chosen already. */
export function Flags({ onProcess }: { onProcess: (() => void) | undefined }) {
  return (
    <div className="card pad stack">
      <strong>If the JVM has no port for JMX</strong>
      <p className="quiet">
        rscaler reads its memory, garbage collection, threads and classes through SSH, as <code>jstat</code> does. The
        JVM needs no restart.
      </p>
      {onProcess && <Button onClick={onProcess}>Read it without a port</Button>}
      <Fold title="MBeans and Tomcat's requests need a port">
        <p className="quiet">
          Restart the JVM with these flags, and a free port of its own in place of <code>PORT</code>. For Tomcat, put
          them into <code>CATALINA_OPTS</code>.
        </p>
        <pre>{FLAGS}</pre>
        <p className="quiet small">
          rscaler reaches this port through SSH, and other machines can't reach it. But every user of the host can then
          control the JVM.
        </p>
      </Fold>
    </div>
  );
}
