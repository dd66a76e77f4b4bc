import { expect, it } from "vitest";
import type { Schemas } from "../../api/client";
import { candidates, chosenHosts, type JvmForm, jvmErrors, knownAs, type Profile, planJvms } from "./jvm";

const FORM: JvmForm = {
  profile: null,
  address: "9010",
  places: [],
  process: null,
  transport: "auto",
  user: "",
  password: "",
  tls: false,
  certificates: "",
};
const web: Schemas["Node"] = { name: "web01", cluster: "web", hostname: "a", ssh_profile: "ops", jvms: ["tomcat"] };
const bare: Schemas["Node"] = { name: "db01", cluster: "db", hostname: "b" };
const tomcat: Profile = { name: "tomcat", port: 9010, transport: "rmi-over-ssh" };

it("tries SSH first where a host has it, and Jolokia for a URL of HTTP", () => {
  const tried = (address: string, node = web) => candidates({ ...FORM, address }, node, []).map((one) => one.transport);
  expect([tried("9010"), tried("9010", bare), tried("https://{host}/jolokia")]).toEqual([
    ["rmi-over-ssh", "rmi"],
    ["rmi"],
    ["jolokia-over-ssh", "jolokia"],
  ]);
});

it("names a JVM without a port by its process, and sends no password that was typed for a port", () => {
  const form = { ...FORM, process: " shop-*.jar ", user: "ops", password: "secret" };
  const profile: Profile = { name: "new", transport: "hsperfdata", process: "shop-*.jar" };
  expect(candidates(form, web, [])).toEqual([profile]);
  expect(jvmErrors(form, [web, bare], [])).toEqual({});
  expect(Object.keys(jvmErrors({ ...form, process: " " }, [web], []))).toEqual(["process"]);
  const other: Profile = { ...profile, name: "tomcat", process: "tomcat10.service" };
  expect([knownAs(web, profile, [other]), knownAs(web, other, [other])]).toEqual([undefined, "tomcat"]);
  expect(planJvms([{ node: web, profile }], "tomcat", [other]).created).toEqual([{ ...profile, name: "tomcat-2" }]);
});

it("refuses what would reach other JVMs than were meant", () => {
  const wrong = (more: Partial<JvmForm>) => {
    const form = { ...FORM, ...more };
    return Object.keys(jvmErrors(form, chosenHosts(form, [web, bare]), [])).join();
  };
  expect(["", "0", "65536", "web01:9010", "http://web01/jolokia"].map((address) => wrong({ address }))).toEqual(
    Array(5).fill("address"),
  );
  expect(wrong({ user: "monitor", password: "x" })).toBe("places");
  expect(wrong({ user: "monitor", password: "x", places: ["cluster:web"] })).toBe("");
});

it("shares a profile that fits, and changes none that does not", () => {
  const names = (...tried: Partial<Profile>[]) => {
    const found = tried.map((more) => ({ node: web, profile: { ...tomcat, name: "new", ...more } }));
    const { created, jvms } = planJvms(found, "tomcat", [tomcat]);
    return `${jvms.map(({ jvm }) => jvm).join()}, ${created.length} new`;
  };
  expect(names({}, {})).toBe("tomcat,tomcat, 0 new");
  expect(names({ user: "monitor" }, { user: "monitor" })).toBe("tomcat-9010,tomcat-9010, 1 new");
  expect(names({ port: 1 }, { port: 1, transport: "rmi" })).toBe("tomcat-1,tomcat-1-2, 2 new");
  expect([9010, 9011].map((port) => knownAs(web, { name: "new", port }, [tomcat]))).toEqual(["tomcat", undefined]);
});
