// The first page of a broker without bridges, and the findings on all pages.

import assert from "node:assert/strict";
import { phone } from "./browser.js";
import { api, follow, press, see, setting, step, visit } from "./step.js";

/** @type {(page: import("./step.js").Page, hasText: string | RegExp) => import("./step.js").Locator} */
const finding = (page, hasText) =>
  page.getByLabel("Needs attention").getByRole("listitem").filter({ hasText });

step(
  "without bridges, the first page has rates, queues, limits and members",
  async (page) => {
    await visit(page, "");
    await see(page.getByLabel("Sections"), "Overview");
    await see(page.locator(".stats"), /^In$/, /^Out$/, /\/s$/, /^14$/);
    const queues = page.getByLabel("Largest queues");
    await queues.locator("tbody tr:first-child", { hasText: /^parcels12/ }).waitFor();
    await see(page.getByLabel("Room left"), /^2 left of 4$/, /^Memory$/, /^Store$|disk$/);
    await see(page.getByLabel("Members"), /^master/, /^unreachable/, "no voter may fail");
    assert.equal(await page.locator(".member").count(), 3);
    const machines = page.getByLabel("Machines");
    await machines.getByLabel("CPU in use").nth(1).waitFor();
    await see(machines, /Hopwire [\d.]+ MiB/, /free of/, "no answer");

    await page.setViewportSize(phone);
    const width = await page.evaluate(() => document.documentElement.scrollWidth);
    assert.ok(width <= phone.width, `the page is ${width} pixels wide`);
  },
  { address: setting.master },
);

step(
  "a finding shows its fix, with its details on demand and a button for the fix",
  async (page) => {
    await visit(page, "queue", { name: "queue://returns" });
    await press(page, "Pause");
    await see(page, "Resume");
    await follow(page.getByLabel("Sections"), "Overview");
    const line = finding(page, /^returns.*paused/i);
    const box = await line.boundingBox();
    assert.ok(box && box.height < 100, `the finding is ${box?.height} pixels high`);
    await see(line, "To fix:");
    assert.equal(await line.getByText("PAUSED", { exact: true }).count(), 0);
    await press(line, "Details");
    await line.getByText("PAUSED", { exact: true }).waitFor();
    await line.locator(".mono", { hasText: /^hopwire resume/ }).waitFor();

    await press(line, "Resume");
    await see(page.locator(".toasts"), "Resumed");
    assert.ok(!(await api(page, "destination?name=returns")).paused);
  },
  { address: setting.master },
);

step("every page gives the network's cause for a queue, and no other before it", async (page) => {
  const held = /\/(attention|locate\?.*)$/;
  await page.route(held, () => {});
  /** @type {[route: string, params: Record<string, string>, cause: string][]} */
  const pages = [
    ["broker", {}, "30 messages wait because bridge to-absent"],
    ["queues", { search: "haystack" }, "BRIDGE_DOWN"],
    ["queue", { name: "queue://haystack" }, "BRIDGE_DOWN"],
  ];
  for (const [route, params] of pages) {
    await visit(page, route, params);
    await see(page.locator("main"), /asking the other brokers/i);
    const local = page.getByText(/NO_CONSUMER|30 messages wait|Connect a consumer/);
    assert.equal(await local.count(), 0, route);
  }

  await page.goto("about:blank"); // which ends the requests that are held
  await page.unroute(held);
  for (const [route, params, cause] of pages) {
    await visit(page, route, params);
    await see(page.locator("main"), cause);
  }
});
