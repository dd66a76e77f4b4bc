import {
  accessible,
  ask,
  barriers,
  counted,
  expect,
  logIn,
  logInByForm,
  logOut,
  peer,
  shot,
  test,
  visit,
} from "./fixture";

const JVM = "/nodes/web00/jvms/shop";
const at = (mbean: string) => `${JVM}?mbean=${encodeURIComponent(mbean)}`;
const OPERATIONS = at("fixture.quick:type=Operations");

test("an MBean is found, read again and again, and made a counter whose graph gets points", async ({ page }) => {
  await logIn(page, "ada", 0, "/hosts/web00");
  await page.getByRole("link", { name: "shop JVM" }).click();
  await page.getByRole("tab", { name: "MBeans" }).click();
  const tree = page.getByRole("list", { name: "MBeans" });
  await tree.getByRole("button", { name: /^java\.lang/ }).click();
  await tree.getByRole("link", { name: "Memory", exact: true }).click();
  await expect(page).toHaveURL(/mbean=java\.lang%3Atype%3DMemory/);
  const attributes = page.getByRole("table", { name: "Attributes" });
  const used = attributes.locator("tr", { hasText: /^used/ }).first();
  await expect(used).toContainText(/\d\u202f\d{3}/);
  await tree.getByRole("link", { name: "Runtime", exact: true }).click();
  await page.getByRole("radiogroup", { name: "How often it is read" }).getByText("2s").click();
  await expect(page).toHaveURL(/every=2s/);
  const uptime = attributes.locator("tr", { hasText: /^Uptime/ });
  await expect(uptime).toContainText(/\d/);
  const before = await uptime.textContent();
  await expect.poll(() => uptime.textContent()).not.toBe(before);
  await page.goBack();
  await expect(used).toContainText(/\d/);
  await accessible(page);
  await shot(page, "jvm");
  await page.getByRole("button", { name: "Create a counter of HeapMemoryUsage.used" }).click();
  const dialog = page.getByRole("dialog", { name: "Create a counter" });
  await expect(dialog.getByLabel("Name")).toHaveValue("memory-heap-memory-usage-used");
  await expect(dialog.getByLabel("Key")).toHaveValue("used");
  await dialog.getByLabel("Interval").fill("1s");
  await accessible(page);
  await shot(page, "jvm-counter");
  await dialog.getByRole("button", { name: "Create counter" }).click();
  await expect(page.getByText("memory-heap-memory-usage-used is made.")).toBeVisible();
  await expect(page.getByRole("combobox", { name: "JVM" })).toHaveValue("web00 / shop");
  await used.getByRole("link", { name: "memory-heap-memory-usage-used" }).click();
  await expect(page).toHaveURL(/node=web00&jvm=shop&counter=memory-heap/);
  await expect(page.getByRole("combobox", { name: "Label", exact: true })).toHaveValue("jvm");
  const points = page.getByRole("table", { name: "Series of memory-heap-memory-usage-used" });
  // By itself, the page reads only every 10 s.
  await expect(async () => {
    await page.getByRole("button", { name: "Read again" }).click();
    expect(Number(await points.locator("tbody td.n").nth(4).textContent({ timeout: 2000 }))).toBeGreaterThan(1);
  }).toPass({ timeout: 40_000, intervals: [1000] });
  await page.getByRole("link", { name: "All graphs of web00" }).click();
  await expect(page).toHaveURL(new RegExp(JVM));
});

test("what the API finds wrong with a counter stands at its field", async ({ page, complaints }) => {
  await logIn(page, "ada", 0, at("java.lang:type=Threading"));
  await page.getByRole("button", { name: "Create a counter of PeakThreadCount" }).click();
  const dialog = page.getByRole("dialog", { name: "Create a counter" });
  await dialog.getByLabel("Interval").fill("now and then");
  await dialog.getByRole("button", { name: "Create counter" }).click();
  const wrong = dialog.locator(".mantine-InputWrapper-root", { hasText: "Interval" });
  await expect(wrong.locator(".mantine-InputWrapper-error")).toBeVisible();
  complaints.splice(0);
  await dialog.getByRole("button", { name: "Cancel" }).click();
  await expect(page.getByRole("link", { name: "threads" })).toBeVisible();
});

test("operations are run after a confirmation, with arguments, and say what they gave", async ({ page }) => {
  await logIn(page, "otto", 0, at("java.lang:type=Memory"));
  await page.getByRole("button", { name: "Run gc" }).click();
  const dialog = page.getByRole("dialog", { name: /gc on web00/ });
  await accessible(page);
  await dialog.getByRole("button", { name: "Run gc" }).click();
  await expect(dialog.getByRole("log")).toContainText("It printed nothing.");
  await dialog.getByRole("button", { name: "Close" }).last().click();
  await visit(page, OPERATIONS);
  await page.getByRole("button", { name: "Run greet" }).click();
  const greet = page.getByRole("dialog", { name: /greet on web00/ });
  await greet.getByRole("textbox").nth(0).fill("<b>world</b>");
  await greet.getByRole("textbox").nth(1).fill("2");
  await greet.getByRole("button", { name: "Run greet" }).click();
  await expect(greet.getByRole("log")).toContainText("hello <b>world</b>");
  await shot(page, "jvm-operation");
  await greet.getByRole("link", { name: /^Run \d+$/ }).click();
  await expect(page).toHaveURL(/\/runs\/\d+$/);
  await expect(page.locator("h1").getByText("succeeded")).toBeVisible();
  await visit(page, OPERATIONS);
  await page.getByRole("button", { name: "Run fail" }).click();
  const fail = page.getByRole("dialog", { name: /fail on web00/ });
  await fail.getByRole("button", { name: "Run fail" }).click();
  await expect(fail.getByText(/not like this/)).toBeVisible();
});

test("what cannot be read says why, and the rest is there all the same", async ({ page }) => {
  await logIn(page, "otto", 0, at("fixture:type=Thing"));
  const attributes = page.getByRole("table", { name: "Attributes" });
  await expect(attributes.locator("tr", { hasText: "Broken" })).toContainText("it is broken", { timeout: 30_000 });
  await expect(attributes.locator("tr", { hasText: "a.b" })).toContainText("7");
  await expect(attributes.locator("tr", { hasText: "NumberText" })).toContainText("42.5");
  await expect(page.getByRole("button", { name: /Create a counter/ })).toHaveCount(0);
  await accessible(page);
  await shot(page, "jvm-wrong");
});

test("from Fleet to the graphs and triggers of a JVM it takes at most 6 clicks", async ({ page }) => {
  const portOf = async (profile: string) =>
    /:(\d+)\//.exec((await (await ask("GET", `jvm-profiles/${profile}`)).json()).url)?.[1] ?? "";
  const effort = await counted(page);
  await logIn(page, "ada");
  await expect(page.getByText(/^does not answer on web00/)).toHaveCount(1);
  effort.click = 0;
  await page.getByRole("button", { name: "Add", exact: true }).click();
  await page.getByRole("menuitem", { name: "Add a JVM" }).click();
  const tryIt = page.getByRole("button", { name: "Test on 3 hosts" });
  await page.getByRole("textbox", { name: "Port" }).fill(await portOf("gone"));
  await tryIt.click();
  await expect(page.getByText("No new JVM could be read.")).toBeVisible();
  await expect(page.getByRole("button", { name: /^Add to/ })).toHaveCount(0);
  // All hosts are this machine, so each finds the JVM that web00 has already.
  await page.getByRole("textbox", { name: "Port" }).fill(await portOf("shop"));
  await tryIt.click();
  await expect(page.getByText("The JVM answers on 2 of 3 hosts.")).toBeVisible();
  await accessible(page);
  await page.getByRole("button", { name: "Add to 2 hosts" }).click();
  await page.getByRole("button", { name: "Create 5 triggers" }).click();
  await expect(page.getByRole("link", { name: "5 triggers" })).toBeVisible();
  await expect(page.getByText("Live threads")).toBeVisible({ timeout: 30_000 });
  expect(effort.click, "with one test of a wrong port").toBeLessThanOrEqual(6);
  for (const host of ["web01", "web02"]) {
    const saved = await (await ask("GET", `nodes/${host}`)).json();
    expect(saved.jvms).toEqual(["java"]);
    await ask("PATCH", `nodes/${host}`, { jvms: null });
  }
  await ask("DELETE", "counters/jvm");
});

test("a running JVM is offered, and a process is never chosen as any process", async ({ page }) => {
  await logIn(page, "ada", 0, "/hosts/+add-jvm?node=web01");
  await page.getByRole("button", { name: "Read it without a port" }).click();
  await expect(page.getByRole("textbox", { name: "Process" })).toHaveValue("");
  const watch = page.getByRole("region", { name: "Running JVMs" }).getByRole("button", { name: /^Watch .* on web01/ });
  await expect(watch).toBeVisible({ timeout: 30_000 });
  await accessible(page);
  await watch.click();
  await expect(page.getByRole("heading", { name: /Watch .* on web01/ })).toBeVisible({ timeout: 30_000 });
  expect((await (await ask("GET", "nodes/web01")).json()).jvms).toHaveLength(1);
  await ask("PATCH", "nodes/web01", { jvms: null });
  await ask("DELETE", "counters/jvm");
});

test("a JVM that does not answer says so, and may not be looked into by all", async ({ page, complaints }) => {
  await logIn(page, "otto", 0, "/nodes/web00/jvms/gone");
  await expect(page.getByRole("alert")).toContainText(/gone/, { timeout: 30_000 });
  await shot(page, "jvm-gone");
  complaints.splice(0);
  await visit(page, "/nodes/web00/jvms/none");
  await expect(page.getByText("There is no JVM none on web00.")).toBeVisible();
  await logOut(page, /otto/);
  await logInByForm(page, "vera", 0, JVM);
  await expect(page.getByText("You can see the graphs of this JVM, but not its MBeans.")).toBeVisible();
  const status = await page.evaluate(async () => (await fetch("/api/v1/nodes/web00/jvms/shop/mbeans")).status);
  expect(status).toBe(403);
  complaints.splice(0);
  await accessible(page);
});

test("the graphs of a JVM include its own counters", async ({ page }) => {
  await logIn(page, "vera", 0, "/nodes/web00/jvms/shop?view=graphs");
  await page.locator(".graphs").scrollIntoViewIfNeeded();
  await expect(page.getByRole("link", { name: "threads", exact: true })).toBeVisible();
  await expect(page.getByRole("link", { name: "load", exact: true })).toHaveCount(0);
  await expect(page.locator(".graph", { hasText: "threads" }).locator(".legend button").first()).toBeVisible();
});

test("an operation is kept as an action, and run as one", async ({ page }) => {
  await logIn(page, "ada", 0, at("java.lang:type=Memory"));
  await page.getByRole("button", { name: "Run gc" }).click();
  await page.getByRole("link", { name: "Save as an action" }).click();
  await expect(page.getByLabel("Name")).toHaveValue("memory-gc");
  await expect(page.getByLabel("Mbean").or(page.getByLabel("MBean"))).toHaveValue("java.lang:type=Memory");
  await accessible(page);
  await shot(page, "jmx-action");
  await page.getByRole("button", { name: "Create action" }).click();
  await expect(page).toHaveURL(/actions\/memory-gc$/);
  expect(await (await ask("GET", "actions/memory-gc?consistency=linearizable")).json()).toMatchObject({
    type: "jmx-invoke",
    operation: "gc",
    jvm: "shop",
  });
  await page.getByRole("link", { name: "Run", exact: true }).click();
  await page.getByText("On hosts").click();
  await page.getByLabel("Hosts", { exact: true }).first().fill("web00");
  await page.getByRole("option", { name: "web00" }).click();
  await page.getByRole("button", { name: "Run on web00" }).click();
  await expect(page.locator("h1").getByText("succeeded")).toBeVisible();
});

// The page reads at most 12,000 for its tree. The API is tested with far more.
// They stay and slow down each page of the JVM, so this comes late.
test("more MBeans than the page reads are looked through", async ({ page }) => {
  await logIn(page, "otto", 0, OPERATIONS);
  await page.getByRole("button", { name: "Run addMany" }).click();
  const dialog = page.getByRole("dialog", { name: /addMany on web00/ });
  await dialog.getByRole("textbox").fill("13000");
  await dialog.getByRole("button", { name: "Run addMany" }).click();
  await expect(dialog.getByRole("log")).toContainText("It printed nothing.");
  await page.goto(peer(0) + JVM);
  const tree = page.getByRole("list", { name: "MBeans" });
  await expect(page.getByText(/13\u202f0\d\d MBeans/)).toBeVisible();
  // The domain `many` is listed with its number of MBeans, although most of them were not read.
  await expect(tree.getByRole("button", { name: /^many/ })).toContainText("13\u202f000");
  await tree.getByRole("button", { name: /^many/ }).click();
  await tree.getByRole("button", { name: "500 more of 13\u202f000" }).click();
  await tree.getByRole("button", { name: /^Small/ }).click();
  await expect(tree.locator(".leaf", { hasText: /^1\d*$/ }).first()).toBeVisible();
  await shot(page, "jvm-many");
  await page.getByRole("textbox", { name: "Search MBeans" }).fill("many:type=Small,number=12999");
  await expect(tree.locator(".leaf")).toHaveCount(1);
  await tree.locator(".leaf").click();
  await expect(page.getByRole("table", { name: "Attributes" })).toContainText("Value");
  await page.getByRole("textbox", { name: "Search MBeans" }).fill("threading");
  await expect(tree.getByRole("link", { name: "Threading" })).toBeVisible();
});

test("the MBeans of a JVM in the light, and at 360 pixels", async ({ page }) => {
  await logIn(page, "ada", 0, "/nowhere");
  for (const [which, path] of [
    ["tree", `${JVM}?search=memory`],
    ["one", at("java.lang:type=Memory")],
  ] as const) {
    await visit(page, path);
    for (const [name, width, theme] of [
      ["light", 1440, "light"],
      ["small", 360, "dark"],
    ] as const) {
      await page.emulateMedia({ colorScheme: theme });
      await page.setViewportSize({ width, height: 900 });
      // Both pages read the tree of 13,000 MBeans.
      const shown = page.getByText(which === "tree" ? /of 13/ : "HeapMemoryUsage").first();
      await expect(shown).toBeVisible();
      await expect(page.locator(".wait")).toHaveCount(0);
      const beyond = await page.evaluate(() => document.documentElement.scrollWidth - window.innerWidth);
      expect(beyond).toBeLessThanOrEqual(0);
      expect(await barriers(page)).toEqual([]);
      await shot(page, `jvm-${which}-${name}`);
    }
  }
});
