import { expect, it } from "vitest";
import { foundJvms } from "./foundJvms";

const CATALINA = "org.apache.catalina.startup.Bootstrap";

it("prefers an open port, and names a process by what only it has", () => {
  const lines = [
    "10 rmi 9010 * 0 cron.service Shop_1.4.jar",
    `11 jolokia 8778 localhost 1 tomcat@a.service ${CATALINA}`,
    `12 - 0 - 0 - ${CATALINA}`,
    "13 - 0 - 0 cron.service kafka.Kafka",
  ];
  const file = (process: string) => ({ transport: "hsperfdata", process });
  expect(foundJvms(lines.join("\n"))).toEqual([
    {
      name: "shop",
      port: 9010,
      ways: [{ transport: "rmi-over-ssh", port: 9010 }, { transport: "rmi", port: 9010 }, file("Shop_*.jar")],
    },
    { name: "tomcat", port: 8778, ways: [file("tomcat@a.service")] },
    { name: "tomcat", port: null, ways: [] },
    { name: "kafka", port: null, ways: [file("kafka.Kafka")] },
  ]);
});
