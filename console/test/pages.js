// Reading the pages.

import assert from "node:assert/strict";
import { laptop, phone } from "./browser.js";
import { api, follow, press, rows, see, setting, step, viewer, visit } from "./step.js";

const { markup } = setting;

/**
 * tour has every page, with a text that it shows once it has loaded.
 * @type {[route: string, params: Record<string, string>, text: string][]}
 */
const tour = [
  ["", { link: '["hub","legacy"]' }, "to-legacy on hub"],
  ["", { queue: markup }, "1 message on hub"],
  ["queues", {}, markup],
  ["queue", { name: `queue://${markup}` }, "To fix:"],
  ["queue", { name: `queue://${markup}`, tab: "reasons" }, "Why messages wait"],
  ["queue", { name: `queue://${markup}`, tab: "history" }, "Consumers and bridges"],
  ["queue", { name: `queue://${markup}`, tab: "settings" }, "to queue://ActiveMQ.DLQ"],
  ["queue", { name: "queue://work" }, '"number":49'],
  ["queue", { name: "queue://emails", tab: "consumers" }, "mailer"],
  ["queue", { name: `queue://${markup}`, grep: markup }, "Found 1 of 1 message"],
  ["queue", { name: "queue://ActiveMQ.DLQ" }, "exceeds redelivery policy limit"],
  ["topics", {}, "prices"],
  ["topic", { name: `topic://${markup}` }, "tcp://"],
  ["connections", {}, "unwanted"],
  ["connection", { clientId: markup }, "Connection id"],
  ["durables", {}, "nightly"],
  ["jobs", {}, "reports"],
  ["transactions", {}, " ago"],
  ["trace", {}, "Not recording"],
  ["events", {}, "bridge"],
  ["events", { filter: "incidents" }, "to-absent"],
  ["broker", {}, "CN=hub.test"],
  ["bridges", {}, "to-absent"],
  ["bridge", { name: "edge" }, "bridge up"],
  ["reasons", {}, "NO_DEMAND"],
];

/**
 * takeTour calls check on every page, and last on that of a message.
 * @param {import("./step.js").Page} page
 * @param {(route: string) => Promise<void>} check
 */
async function takeTour(page, check) {
  for (const [route, params, text] of tour) {
    await visit(page, route, params);
    await see(page.locator("main"), text);
    await check(route);
  }
  await visit(page, "queue", { name: `queue://${markup}` });
  await follow(page, /^ID:/);
  await see(page, "Correlation id");
  await check("message");
}

step("every page fits a phone, and shows markup as text", async (page) => {
  await page.setViewportSize(phone);
  await takeTour(page, async (route) => {
    assert.equal(await page.locator("main img").count(), 0, route);
    const width = await page.evaluate(() => document.documentElement.scrollWidth);
    assert.ok(width <= phone.width, `${route} is ${width} pixels wide`);
  });
  assert.equal(await page.locator("pre").innerText(), markup);
  assert.equal(await page.getByLabel("Properties").getByText(markup, { exact: true }).count(), 2);
  assert.equal(await page.getByLabel("Headers").getByText(markup, { exact: true }).count(), 3);
  await press(page, "Menu");
  await follow(page, "Scheduled");
  await see(page, "Scheduled jobs");
});

step(
  "a read-only user behind a path prefix sees every page and no action",
  async (page) => {
    const changes =
      /^(Create|Send|Pause|Purge|Delete|Move|Copy|Retry|Close$|Commit|Roll|Start|Stop)/;
    await takeTour(page, async (route) => {
      const buttons = await page.getByRole("button", { name: changes }).allInnerTexts();
      assert.deepEqual(buttons, [], route);
      assert.equal(await page.locator("table input").count(), 0, route);
    });
    await see(page, "viewer", "read-only");
    assert.equal(await page.getByRole("link", { name: "Users" }).count(), 0);
    assert.equal((await api(page, "users")).status, 403);
  },
  { user: viewer, address: setting.proxied },
);

step("queues can be searched, sorted and paged", async (page) => {
  await visit(page, "queues");
  await press(page, "Messages");
  await page.locator("tbody tr:first-child", { hasText: "work" }).waitFor();
  await page.getByLabel("Search queues").fill("MANY.");
  await see(page, "1–50 of 60");
  await press(page, "Next page");
  await rows(page, 10);
  await page.reload();
  await see(page, "51–60 of 60");
  await press(page, "With messages");
  await see(page, "Nothing matches");
});

step("the lists show what is busy and what is stored, and fit a laptop", async (page) => {
  await page.setViewportSize(laptop);
  /** @type {[route: string, column: string, first: string | RegExp][]} */
  const lists = [
    ["queues", "In", /^orders.*[1-9][\d.]*\/s/],
    ["queues", "Stored", /^work.* KiB/],
    ["topics", "Backlog", /^weather.* (B|KiB)/],
    ["durables", "Stored", /^archive.* (B|KiB)/],
    ["connections", "Sent", /OpenWire/],
  ];
  for (const [route, column, first] of lists) {
    await visit(page, route);
    await press(page, column);
    await page.locator('th[aria-sort="descending"]', { hasText: column }).waitFor();
    await page.locator("tbody tr:first-child", { hasText: first }).waitFor();
    const hidden = await page.locator(".table").evaluate((e) => e.scrollWidth - e.clientWidth);
    assert.equal(hidden, 0, `pixels of ${route} need scrolling`);
  }
});

step("a queue's messages and the reason why they wait are on the first screen", async (page) => {
  await page.setViewportSize(laptop);
  /** @type {[queue: string, above: string][]} */
  const queues = [
    ["work", "To fix:"],
    ["ActiveMQ.DLQ", "exceeds redelivery policy limit"],
  ];
  for (const [queue, above] of queues) {
    await visit(page, "queue", { name: `queue://${queue}` });
    await see(page, above);
    await page.getByLabel("Why messages wait").waitFor();
    const first = await page.getByRole("link", { name: /^ID:/ }).first().boundingBox();
    assert.ok(first && first.y + first.height <= laptop.height, `${queue}: y is ${first?.y}`);
  }
  await press(page, "Details");
  await see(page, "dlqDeliveryFailureCause");
});

step("a queue's page has live charts, and a message's page its body", async (page) => {
  await visit(page, "queue", { name: "queue://orders" });
  await press(page, "History");
  await see(page.getByLabel("Rates", { exact: true }), /^Forwarded [1-9]/);
  await visit(page, "queue", { name: "queue://work" });
  await follow(page, /^ID:/);
  await see(page, '"account": 12345678901234567890');
  await visit(page, "queue", { name: "queue://binary" });
  await see(page, /^bytes$/);
  await follow(page, /^ID:/);
  await see(page, "00 01 ff 62 79 74 65 73");
});

step("an administrator sees the users, and no password", async (page) => {
  await visit(page, "users");
  await see(page.getByLabel("Where users come from"), "checks no user name or password");
  await see(page.getByRole("row").filter({ hasText: "operator" }), "administrator");
  await see(page.getByRole("row").filter({ hasText: "viewer" }), "read-only");
  assert.doesNotMatch(JSON.stringify(await api(page, "users")), /hunter22|letmelook/);
});

step("the theme follows the system until it is switched", async (page) => {
  await page.emulateMedia({ colorScheme: "dark" });
  await visit(page, "reasons");
  await page.locator("html[data-theme=dark]").waitFor();
  await press(page, "Use the light theme");
  await page.reload();
  await page.locator("html[data-theme=light]").waitFor();
});
