import { expect, it } from "vitest";
import { rendered } from "../../components/rendered";

const { objects } = await import("../../api/queries");
const { jobsOn, Services } = await import("./Services");

it("lists only the packs whose service the host has, and passes on host and time", () => {
  const range = { from: "-6h", to: "now" };
  const pack = (name: string) => ({ name, type: "ssh", labels: { pack: name } });
  const readings = [
    { counter: "redis" },
    { counter: "nginx", absent: true },
    { counter: "mysql", failure: { code: "script" } },
    { counter: "haproxy", failure: { code: "unreachable" } },
    { counter: "app" },
  ];
  const { text, html } = rendered(
    <Services
      node={{ name: "db01", cluster: "db", hostname: "a", jvms: ["shop"] }}
      readings={readings as never}
      range={range}
    />,
    [
      [
        objects("counter"),
        [
          ...["redis", "nginx", "mysql", "haproxy"].map(pack),
          { name: "app", type: "scrape" },
          { name: "elsewhere", type: "scrape" },
        ],
      ],
      [objects("dashboard"), [{ ...pack("redis"), title: "Redis", variables: [{ name: "hosts", label: "node" }] }]],
      [jobsOn("db01", range), ["redis"]],
    ],
  );
  expect(text.trim()).toBe("Services shop JVM Redis pack mysql can&#x27;t be read pack app exporter");
  expect(html).toContain("/dashboards/redis?var-hosts=db01&amp;from=-6h");
});
