import { expect, it } from "vitest";
import { actionFor, scriptsOf, withTask } from "./projects";

it("starts each script where a person would, and names its action after it", () => {
  const scripts = scriptsOf([
    { path: "README.md" },
    { path: "fabfile/__init__.py", tool: "fabric" },
    { path: "ops/ansible.cfg" },
    { path: "ops/plays/Web Servers.yml", tool: "ansible" },
    { path: "manifests/site.pp", tool: "puppet" },
  ]);
  expect(
    scripts.map((script) =>
      actionFor("shop", script, script.type === "fabric" ? { name: "db.migrate" } : undefined, []),
    ),
  ).toEqual([
    {
      name: "shop-db.migrate",
      project: "shop",
      type: "fabric",
      path: "fabfile",
      tasks: ["db.migrate"],
    },
    { name: "shop-web-servers", project: "shop", type: "ansible", path: "ops/plays/Web Servers.yml", directory: "ops" },
    { name: "shop-site", project: "shop", type: "puppet", path: "manifests/site.pp" },
  ]);
});

it("takes a free name, and asks for the arguments without a default", () => {
  const task = {
    name: "deploy",
    arguments: [{ name: "branch" }, { name: "tag", default: "None" }, { name: "force", default: "False" }],
  };
  const script = { type: "fabric", path: "fabfile.py" };
  expect(actionFor("shop", script, task, ["shop-deploy", "shop-deploy-2"])).toMatchObject({
    name: "shop-deploy-3",
    parameters: [{ name: "branch", required: true }],
  });
});

it("adds a task after the others, and no parameter twice", () => {
  const action = { tasks: ["build"], parameters: [{ name: "version", default: "1" }] };
  expect(withTask(action, { name: "deploy", arguments: [{ name: "version" }, { name: "zone" }] })).toEqual({
    tasks: ["build", "deploy"],
    parameters: [...action.parameters, { name: "zone", required: true }],
  });
});
