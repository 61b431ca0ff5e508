// Six brokers, of which the browser knows one. These steps have their own brokers, and run in order.

import assert from "node:assert/strict";
import { text } from "node:stream/consumers";
import { after } from "node:test";
import { laptop, phone } from "./browser.js";
import { exactSteps } from "./exact.js";
import {
  api,
  browser,
  follow,
  post,
  press,
  rows,
  see,
  setting,
  step,
  viewer,
  visit,
} from "./step.js";

/** @typedef {import("./step.js").Page} Page */

/** @type {(page: Page, text: string) => import("./step.js").Locator} */
const row = (page, hasText) => page.getByRole("row").filter({ hasText });

/**
 * onEach asks each broker by itself for a figure of a queue.
 * @param {Page} page
 * @param {string} queue
 * @param {"size" | "paused"} figure
 */
const onEach = (page, queue, figure, brokers = 6) =>
  Promise.all(
    Array.from({ length: brokers }, async (_, i) =>
      Number((await api(page, `at/mq${i + 1}/destination?name=${queue}`))[figure] ?? 0),
    ),
  );

/** @param {Page} page */
async function openOrders(page) {
  await visit(page, "queues");
  await follow(page.getByRole("table"), /^orders$/);
  await see(page.locator(".stats"), /^30$/);
}

step("a mesh opens with each cause once, its totals and its machines", async (page) => {
  await visit(page, "");
  await see(page.getByLabel("Needs attention"), "orders on 6 brokers", /30 messages on 6 brokers/);
  await see(page, "Total backlog", "Total rates");
  await rows(page, 6);
  await press(page, "Map");
  await page.getByRole("button", { name: /^mq6, / }).waitFor();
  // Its links are idle, once the last advisories have crossed.
  await page.locator(".link").first().waitFor({ state: "detached" });
});

step("one order is found on whichever broker has it", async (page) => {
  await openOrders(page);
  await page.getByLabel("Text in the body").fill("mq5-3");
  await page.getByLabel("Text in the body").press("Enter");
  await see(page, "Found 1 of 30 messages.");
  const [download] = await Promise.all([page.waitForEvent("download"), follow(page, "Export")]);
  assert.match(await text(await download.createReadStream()), /^[^\n]*mq5-3[^\n]*\n$/);
  await follow(row(page, "mq5"), /^ID:/);
  await see(page, "Message on mq5", '"order": "mq5-3"');
});

step("all dead letters are retried at once", async (page) => {
  await visit(page, "queues");
  await follow(page.getByLabel("Sections"), "Dead letters");
  await see(page, /^12 dead letters$/);
  await press(page, "Retry all");
  await see(page.getByRole("dialog"), "Retry 12 dead letters on mq1, mq2, mq3, mq4, mq5, mq6?");
  await press(page.getByRole("dialog"), "Retry");
  await see(page, "Retried 12 messages.", "No dead letters were found");
  for (const queue of ["emails", "letters"]) {
    assert.deepEqual(await onEach(page, queue, "size"), [1, 1, 1, 1, 1, 1]);
  }
});

step("a queue is paused on all brokers, and a partial pause stands out", async (page) => {
  await openOrders(page);
  await press(page, "Pause");
  await see(page, "Paused the deliveries on 6 brokers");
  assert.deepEqual(await onEach(page, "orders", "paused"), [1, 1, 1, 1, 1, 1]);

  await press(page, "Brokers");
  await follow(page.getByRole("table"), "mq2");
  await see(page, "This is only mq2. Elsewhere: 25 messages on mq1, mq3");
  await press(page, "Resume");
  await see(page, "Resumed the deliveries on mq2");
  await press(page, "Show all brokers");
  await see(page, /Paused on mq1, .* but not on mq2/);
  await press(page, "Resume on all brokers");
  await see(page, "Resumed the deliveries on 6 brokers");
  assert.deepEqual(await onEach(page, "orders", "paused"), [0, 0, 0, 0, 0, 0]);
});

step("a view of one broker says what is elsewhere, and changes only that broker", async (page) => {
  await visit(page, "queues");
  await page.getByLabel("Brokers shown").selectOption("mq3");
  await see(page, /This is only mq3. Elsewhere: 35 messages on mq1, mq2, mq4/);
  await page.reload();
  await follow(page.getByRole("table"), /^emails$/);
  await press(page, "Purge");
  await see(page.getByRole("dialog"), "of emails on mq3?");
  await press(page.getByRole("dialog"), "Delete");
  await see(page, "Deleted 1 message");
  assert.deepEqual(await onEach(page, "emails", "size"), [1, 1, 0, 1, 1, 1]);
  await page.getByLabel("Brokers shown").selectOption("All brokers");
  await see(page.locator(".stats"), /^5$/);
});

step("the clients and scheduled messages of other brokers are managed", async (page) => {
  await page.setViewportSize(laptop);
  await visit(page, "connections", { search: "shop-" });
  await rows(page, 6);
  assert.equal(await page.locator(".table").evaluate((e) => e.scrollWidth - e.clientWidth), 0);
  await follow(page, "shop-mq4");
  await press(page, "Disconnect");
  await press(page.getByRole("dialog"), "Close connection");
  await see(page, "Closed the connection of shop-mq4");
  assert.equal((await api(page, "at/mq4/connections?search=shop-")).total, 0);

  await visit(page, "jobs");
  await follow(row(page, "mq2"), /^ID:/);
  await see(page, "reminder of mq2");
  await page.goBack();
  await press(row(page, "mq2"), "Delete");
  await press(page.getByRole("dialog"), "Delete job");
  await rows(page, 5);
  assert.equal((await api(page, "at/mq2/jobs")).total, 0);
});

step(
  "a reader sees all brokers on a phone, and no action",
  async (page) => {
    await page.setViewportSize(phone);
    /** @type {[route: string, params: Record<string, string>, text: string][]} */
    const tour = [
      ["", { view: "machines" }, "mq6"],
      ["queues", {}, "orders"],
      ["queue", { name: "queue://orders" }, "mq6-4"],
      ["queue", { name: "queue://orders", tab: "settings", of: "mq4" }, "DLQ.Queue.orders"],
      ["jobs", {}, "mq6"],
    ];
    for (const [route, params, shown] of tour) {
      await visit(page, route, params);
      await see(page.locator("main .card"), shown);
      const width = await page.evaluate(() => document.documentElement.scrollWidth);
      assert.ok(width <= phone.width, `${route} is ${width} pixels wide`);
      const changes = page.getByRole("button", { name: /^(Pause|Purge|Delete|Move|Retry)/ });
      assert.deepEqual(await changes.allInnerTexts(), [], route);
    }
  },
  { user: viewer },
);

step("a machine shows the messages that it has now, and not its last peak", async (page) => {
  const line = JSON.stringify({ headers: {}, properties: {}, text: "m" });
  const messages = async () => (await api(page, "overview")).counts.messages;
  await visit(page, "queues");
  const before = await messages();
  await post(page, "messages/send-file", {
    destination: "peak",
    file: Array(84).fill(line).join("\n"),
  });
  const sampled = async () => (await api(page, "history?rangeMs=300000")).samples.at(-1)?.messages;
  while (!((await sampled()) >= before + 84)) await page.waitForTimeout(200);
  await post(page, "destinations/delete", { name: "peak" });
  await visit(page, "", { view: "machines", range: "1440" });
  await see(row(page, "mq1").locator('[data-label="Messages"]'), new RegExp(`^${before}$`));
});

step("a subscription that was left behind is compared, and deleted", async (page) => {
  await visit(page, "durables");
  const card = page.getByLabel("Subscriptions on several brokers");
  await press(card, "Compare them");
  await see(card, "mq2", "mq3");
  await press(card, "Delete here");
  await see(page.getByRole("dialog"), "Delete subscription all of till on mq2?", /another site/);
  await press(page.getByRole("dialog"), "Delete subscription");
  await see(card, "No subscription exists on several brokers");
  assert.equal((await api(page, "at/mq3/durables?search=till")).total, 1);
});

step("an incident of another broker leads to that broker's history", async (page) => {
  await visit(page, "");
  await press(page, "Show more");
  const ofOther = page.locator(".incidents > li", { has: page.locator('> bdi:text-is("mq3")') });
  await follow(ofOther, "mq2");
  await see(page, "Bridge to mq2 on mq3");
});

step(
  "the first page stops asking when the login is refused",
  async (page) => {
    await page.clock.install();
    await visit(page, "");
    await see(page, "Total backlog");
    await page.route("**/api/v1/**", (route) => route.fulfill({ status: 401, json: {} }));
    await page.clock.runFor(20_000);
    await see(page, "The login is no longer valid");
    assert.equal(await page.getByText("Trying again").count(), 0);
    /** @type {string[]} */
    const requests = [];
    page.on("request", (request) => requests.push(request.url()));
    await page.clock.runFor(60_000);
    assert.deepEqual(requests, []);
  },
  { user: { ...viewer }, failures: /401/ }, // the clock stays with the page of its user
);

step("a list of all brokers stops asking a broker that refuses the login", async (page) => {
  await visit(page, "");
  const [{ console: address }] = (await api(page, "at/mq3/roster?local=true")).brokers;
  const why = `${address.replace(/\/$/, "")} refuses the login: wrong password`;
  const json = {
    complete: false,
    unanswered: [{ broker: "mq3", why }],
    total: 0,
    items: [],
    brokers: [],
  };
  await page.route("**/api/v1/all/destinations?*", (route) => route.fulfill({ json }), {
    times: 1,
  });
  await visit(page, "queues");
  await see(page, "Without mq3", "refuses the login: reload the page");
});

exactSteps("on a mesh", setting.console, "mq2");

step("a broker that is gone is named in lists, searches and actions", async (page) => {
  await visit(page, "queue", { name: "queue://orders", selector: "JMSPriority >= 0" });
  await see(page, "30 found");
  process.kill(Number(setting.lastPid), "SIGKILL");
  await see(page, "This is incomplete");
  const [download] = await Promise.all([page.waitForEvent("download"), follow(page, "Export")]);
  assert.equal(download.suggestedFilename(), "orders.incomplete.jsonl");
  await visit(page, "queues");
  await see(page, "This is incomplete", "Without mq6", /^at least \d+ queues/);
  await visit(page, "queue", { name: "queue://orders", grep: "order" });
  await see(page, "Without mq6", "Found 25 of 25 messages, but the search is incomplete");
  await press(page, "Purge");
  await see(
    page.getByRole("dialog"),
    "of orders on mq1, mq2, mq3, mq4, mq5?",
    /from mq6, so .* at least/,
  );
  await press(page.getByRole("dialog"), "Delete");
  await see(page.getByRole("dialog"), "The action is incomplete", "Deleted 25", "Without mq6");
  assert.deepEqual(await page.getByRole("dialog").getByRole("button").allInnerTexts(), ["Close"]);
  await press(page.getByRole("dialog"), "Close");
  assert.deepEqual(await onEach(page, "orders", "size", 5), [0, 0, 0, 0, 0]);
  await visit(page, "", { view: "machines" });
  await see(row(page, "mq6"), "no answer");
  await visit(page, "", { view: "map" });
  await see(page.getByLabel("Needs attention"), /mq6 has not answered for/);
  await see(page.locator(".totals"), "5 of 6", /^at least/);
  await page.locator('.broker.bad[data-broker="mq6"]').waitFor();
  assert.equal(await page.locator(".lane.down").count(), 0);
  assert.equal(await page.locator(".broker.bad").count(), 1);
});

after(() => browser.close());
