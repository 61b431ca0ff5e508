// The network map.

import assert from "node:assert/strict";
import { api, follow, press, see, setting, step, visit } from "./step.js";

/** @typedef {import("./step.js").Page} Page */

/** @type {(page: Page, name: string) => import("./step.js").Locator} */
const broker = (page, name) => page.locator(`[data-broker="${name}"]`);

/** @type {(page: Page, a: string, b: string) => import("./step.js").Locator} */
const link = (page, a, b) => page.locator(`[data-link='${JSON.stringify([a, b])}']`);

/** @type {(page: Page) => Promise<(string | null)[]>} */
const places = (page) =>
  page.locator("[data-broker]").evaluateAll((all) => all.map((g) => g.getAttribute("transform")));

/** @param {Page} page */
async function openMap(page) {
  await visit(page, "");
  await see(broker(page, "edge"), /^consumers?$/);
  await see(broker(page, "legacy"), /^ActiveMQ$/);
}

step("the map shows brokers, traffic and a bridge that is down", async (page) => {
  await openMap(page);
  await see(broker(page, "hub"), "This broker");
  await see(broker(page, setting.absent), /^Never reached$/);
  await see(link(page, "edge", "hub"), /\d\/s/);
  await see(link(page, "hub", "legacy"), /\d\/s/);
  await link(page, "hub", setting.absent).locator(".down").first().waitFor({ state: "attached" });

  const motion = () =>
    page
      .locator(".flow")
      .first()
      .evaluate((line) => getComputedStyle(line).animationName);
  await page.emulateMedia({ reducedMotion: "no-preference" });
  assert.equal(await motion(), "flow");
  await page.emulateMedia({ reducedMotion: "reduce" });
  assert.equal(await motion(), "none");

  const before = await places(page);
  await link(page, "hub", "legacy").last().click();
  await see(page.getByLabel("Details", { exact: true }), "to-legacy on hub", "running", "Lag");
  const forwarded = page.locator("dt:text-is('Forwarded') + dd").last();
  await forwarded.filter({ hasNotText: await forwarded.innerText() }).waitFor();
  assert.deepEqual(await places(page), before, "an update has moved a broker");
});

step("a broker and a queue on the map open in that broker's own console", async (page) => {
  /** @type {(name: string, heading: string) => Promise<void>} */
  async function opens(name, heading) {
    const [tab] = await Promise.all([page.waitForEvent("popup"), follow(page, name)]);
    await tab.getByRole("heading", { level: 1, name: heading }).waitFor();
    assert.ok(tab.url().startsWith(setting.edge), tab.url());
    assert.equal(await tab.getByRole("alert").count(), 0);
    await tab.close();
  }
  await visit(page, "", { broker: "edge" });
  await opens("Open its console", "edge");
  await visit(page, "", { queue: "queue://refunds" });
  await opens("Open on edge", "refunds");
  await visit(page, "queue", { name: "queue://work", on: "edge" });
  await see(page.getByRole("alert"), "but this is the console of");
});

step("a click on a stuck queue of another broker shows cause and fix", async (page) => {
  await openMap(page);
  const findings = page.getByLabel("Needs attention");
  await see(findings, "refunds on edge", /the consumers are on hub, but/);
  await see(findings, /To fix:/);
  await follow(findings, /^refunds on edge/);
  await page.getByRole("button", { name: /^edge, .*7 messages, 0 consumers, stuck/ }).waitFor();
  await page.getByRole("button", { name: /^hub, .*0 messages, 1 consumer$/ }).waitFor();
  await see(page.getByLabel("Details", { exact: true }), "EXCLUDED", /To fix:/, "refunding");

  await see(link(page, "edge", "hub"), "EXCLUDED");

  await press(page, "Close details");
  await page.getByLabel("Find a queue or broker").fill("orders");
  // Until the search begins, "Busiest queues" has a link with this name too.
  await follow(page.getByLabel("Queues", { exact: true }), /^orders/);
  await page.getByRole("button", { name: "legacy, ActiveMQ, 1 consumer" }).waitFor();
});

step("a search that is about to begin does not undo a click on a link", async (page) => {
  await openMap(page);
  await page.getByRole("search").evaluate((/** @type {HTMLFormElement} */ form) => {
    location.hash = "#/?queue=refunds";
    form.requestSubmit();
  });
  await see(page.getByLabel("Details", { exact: true }), "EXCLUDED");
});

step("the map can be dragged and zoomed, and keeps a dragged broker's place", async (page) => {
  await openMap(page);
  const offset = async () => {
    const edge = await broker(page, "edge").boundingBox();
    const hub = await broker(page, "hub").boundingBox();
    assert.ok(edge && hub);
    return { y: (edge.y - hub.y) / hub.height, edge };
  };
  const start = await offset();
  await broker(page, "edge").hover();
  await page.mouse.down();
  await page.mouse.move(start.edge.x + 20, start.edge.y + 150, { steps: 3 });
  await page.mouse.up();
  const dragged = await offset();
  assert.ok(dragged.y > start.y + 0.5);
  assert.ok(!page.url().includes("broker="), "a drag has selected the broker");

  await page.reload();
  await openMap(page);
  assert.ok(Math.abs((await offset()).y - dragged.y) < 0.1);
  await broker(page, "hub").hover();
  await page.mouse.wheel(0, 600);
  await broker(page, "hub").locator(".dot").waitFor();
  await press(page, "Arrange the brokers anew");
  await broker(page, "hub").locator(".body").waitFor();
  assert.ok(Math.abs((await offset()).y - start.y) < 0.1);
});

step("the keyboard reaches the map, the pages and a dialog", async (page) => {
  /** @param {string} selector */
  async function tabTo(selector) {
    for (let presses = 0; !(await page.locator(`${selector}:focus`).count()); presses++) {
      assert.ok(presses < 60, `Tab does not reach ${selector}`);
      await page.keyboard.press("Tab");
    }
  }
  await openMap(page);
  await tabTo('[data-broker="hub"]');
  const [edge, hub] = await Promise.all(["edge", "hub"].map((n) => broker(page, n).boundingBox()));
  assert.ok(edge && hub);
  const [dx, dy] = [edge.x - hub.x, edge.y - hub.y];
  const level = Math.abs(dx) > Math.abs(dy);
  await page.keyboard.press(`Arrow${level ? (dx > 0 ? "Right" : "Left") : dy > 0 ? "Down" : "Up"}`);
  await page.keyboard.press("Enter");
  await page.getByRole("heading", { name: "edge", exact: true }).waitFor();
  await page.keyboard.press("Escape");
  await page.getByLabel("Find a queue or broker").waitFor();

  await tabTo('a[href="#/topics"]');
  await page.keyboard.press("Enter");
  await page.locator("main:focus").waitFor();
  await tabTo('button:has-text("Create topic")');
  await page.keyboard.press("Enter");
  await page.locator("dialog input:focus").waitFor();
  await page.keyboard.press("Escape");
  await page.locator('button:has-text("Create topic"):focus').waitFor();
});

/**
 * hubOf returns the map of a hub with spokes. Number 7 is blocked, 8 does not answer, 9 has stuck
 * messages, and those from 900 on are down. A thousand processes would be too much for this test,
 * so the page gets it in place of the broker's stream.
 * @param {number} spokes
 * @param {import("../src/api/schema").MapReport} report
 * @returns {import("../src/api/schema").Map}
 */
function hubOf(spokes, report) {
  const names = Array.from({ length: spokes }, (_, i) => `store-${i}`);
  const flow = { perSecond: 3, backlog: 0, lagMs: 0 };
  const blocked = { perSecond: 0, backlog: 90, lagMs: 5000, blocked: "REMOTE_SILENT" };
  const bridge = { to: "hub", duplex: true, forwarded: 1, returned: 1, out: flow };
  /** @param {number} i */
  const reportOf = (i) => {
    const counts = { ...report.counts, messages: 2 };
    const attention = { critical: 0, warnings: Number(i === 9), notices: 0, findings: [] };
    return i === 8 ? undefined : { ...report, counts, attention, problems: [], busiest: [] };
  };
  return {
    brokers: ["hub", ...names].map((name, i) => ({
      name,
      kind: "hopwire",
      asked: name !== "store-8",
      local: name === "hub",
      report: reportOf(i - 1),
    })),
    bridges: names.map((from, i) => ({
      ...bridge,
      from,
      state: i < 900 ? "RUNNING" : "AWAY",
      back: i === 7 ? blocked : flow,
    })),
    unanswered: [{ broker: "store-8", why: "no answer within 3s" }],
  };
}

step("a hub's spokes are grouped, except the few with a problem", async (page) => {
  /** @type {import("../src/api/schema").Map} */
  const real = await api(page, "network");
  const report = real.brokers.find(({ local }) => local)?.report;
  assert.ok(report);
  let spokes = 1000;
  await page.route("**/stream?master=true", (route) =>
    route.fulfill({
      contentType: "text/event-stream",
      body: `event: network\ndata: ${JSON.stringify(hubOf(spokes, report))}\n\n`,
    }),
  );
  /** @param {RegExp} name */
  const card = (name) => page.getByRole("button", { name });
  await visit(page, "");
  await card(/^897 healthy, .* 1794 messages/).waitFor();
  await card(/^store-7, .*Bridge blocked/).waitFor();
  await card(/^store-8, .*No answer/).waitFor();
  await card(/^store-9, .*Needs attention/).waitFor();
  await see(page, "900 of 1,000", "without figures from 1 broker");
  await see(page.getByLabel("Brokers that need attention"), "store-900", "and 91 more");
  const before = await places(page);
  assert.equal(new Set(before).size, 6);

  spokes = 1001;
  await card(/^101 down/).click();
  assert.deepEqual(await places(page), before, "a new spoke has moved a card");
  await press(page, "and 89 more");
  await see(page.getByLabel("Brokers", { exact: true }), "store-1000");
  await press(page, "Close details");

  await page.getByLabel("Find a queue or broker").fill("store-777");
  await follow(page.getByLabel("Brokers", { exact: true }), /store-777/);
  await broker(page, "store-777").locator(".body").waitFor();
  await card(/^896 healthy/).waitFor();
  assert.equal(new Set(await places(page)).size, 7);

  spokes = 24;
  await broker(page, "store-23").waitFor();
  assert.equal((await places(page)).length, 25, "a small hub is grouped");
});
