// The console while its broker is away or not ready, and while nobody looks.

import assert from "node:assert/strict";
import { see, setting, step, visit } from "./step.js";

step(
  "a slave says that it waits",
  async (page) => {
    await visit(page, "queues");
    await see(page, "The broker is not ready", /in use|lock|slave/i);
  },
  { address: setting.slave },
);

step(
  "a lost connection is shown, and the page recovers",
  async (page) => {
    await visit(page, "queues", { search: "orders" });
    await see(page, "orders");
    await page.context().setOffline(true);
    await see(page, "The broker does not answer", "orders");
    await page.context().setOffline(false);
    await page.getByRole("alert").waitFor({ state: "detached" });
  },
  { failures: /ERR_INTERNET_DISCONNECTED/ },
);

step("a hidden tab sends no requests", async (page) => {
  /** @param {boolean} hidden */
  const setHidden = (hidden) =>
    page.evaluate((value) => {
      Object.defineProperty(document, "hidden", { value, configurable: true });
      document.dispatchEvent(new Event("visibilitychange"));
    }, hidden);
  await page.clock.install();
  const streamed = page.waitForRequest("**/stream?master=true");
  await visit(page, "");
  await see(page, "Needs attention");
  const stream = await streamed;
  const closed = page.waitForEvent("requestfailed", (request) => request === stream);
  await setHidden(true);
  await closed;
  await page.clock.runFor(1000); // Preact runs effects after a frame

  /** @type {string[]} */
  const requests = [];
  page.on("request", (request) => requests.push(request.url()));
  await page.clock.runFor(60_000);
  assert.deepEqual(requests, []);
  const resumed = page.waitForRequest("**/stream?master=true");
  await setHidden(false);
  await resumed;
});
