// The history on the pages of the broker, a queue and a bridge.

import assert from "node:assert/strict";
import { api, follow, press, see, step, viewer, visit } from "./step.js";

step("a queue's charts begin before its page was opened, and mark an incident", async (page) => {
  const openedMs = Date.now();
  await visit(page, "queue", { name: "queue://orders", tab: "history" });
  await press(page, "Pause");
  await press(page, "Resume");
  const rates = page.getByLabel("Rates", { exact: true });
  await rates.locator('.mark b[title*="operator action orders"]').first().waitFor();
  await see(page.getByLabel("Incidents"), /^Resumed, by user operator/);
  const { samples } = await api(page, "history?destination=orders");
  assert.ok(samples[0].timeMs < openedMs);

  // The legend follows the pointer.
  await rates.locator(".u-over").hover();
  await rates.locator(".legend time").waitFor();

  const asked = page.waitForRequest(/history\?.*rangeMs=86400000/);
  await press(page, "24 h");
  await asked;
});

step("a queue's incidents leave out the bridges that never carried it", async (page) => {
  await visit(page, "queue", { name: "queue://binary", tab: "history" });
  const incidents = page.getByLabel("Incidents");
  await incidents.waitFor();
  assert.equal(await incidents.getByText(/^bridge /).count(), 0);
});

step(
  "a reader gets from the broker's history to that of a queue and a bridge",
  async (page) => {
    await visit(page, "broker");
    await follow(page.getByLabel("Largest backlogs"), "work");
    await press(page, "History");
    await see(page.getByLabel("Backlog", { exact: true }), /^Messages \d+$/);
    await follow(page.getByLabel("Sections"), "Bridges");
    await follow(page.getByRole("table"), "legacy");
    await see(page, "Bridge to legacy");
    await see(page.getByLabel("Rates", { exact: true }), /^Forwarded [1-9]/);
  },
  { user: viewer },
);

step("a page asks for its history once in each step, and not in a loop", async (page) => {
  /** @type {number[]} */
  const times = [];
  page.on("request", (request) => {
    if (request.url().includes("/history?")) times.push(Date.now());
  });
  await visit(page, "queue", { name: "queue://orders", tab: "history", range: "5" });
  while (times.length < 3) await page.waitForRequest(/\/history\?/);
  const [first = 0, , third = 0] = times;
  assert.ok(third - first >= 1500, `three requests within ${third - first} ms`);
});
