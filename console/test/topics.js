// What a topic, a durable subscription and the scheduler hold.

import assert from "node:assert/strict";
import { phone } from "./browser.js";
import { api, follow, press, see, setting, step, viewer, visit } from "./step.js";

const { markup } = setting;

/**
 * unfold opens the message that shows a text.
 * @param {import("./step.js").Page | import("./step.js").Locator} within
 * @param {string} text
 */
const unfold = (within, text) =>
  within.locator("summary", { hasText: text }).first().dispatchEvent("click");

/** @param {import("./step.js").Page} page */
async function fitsAPhone(page) {
  const width = await page.evaluate(() => document.documentElement.scrollWidth);
  assert.ok(width <= phone.width, `the page is ${width} pixels wide`);
  assert.equal(await page.locator("main img").count(), 0);
}

step(
  "a reader sees a topic's retained message, its backlogs and a durable one's messages",
  async (page) => {
    await page.setViewportSize(phone);
    await visit(page, "topic", { name: "topic://weather" });
    const retained = page.getByLabel("Retained message");
    await unfold(retained, '{"celsius":21}');
    await see(retained.locator("pre"), '"celsius": 21');
    const subscribers = page.getByLabel("Subscribers", { exact: true });
    for (const text of [/archive.*offline\s*3\s*0$/, /display.*not durable\s*3\s*1$/]) {
      await subscribers.locator("tr", { hasText: text }).waitFor();
    }
    await fitsAPhone(page);

    await follow(subscribers, "archive");
    await see(page, "3 messages");
    await unfold(page, markup);
    await see(page.locator("pre"), markup);
    await fitsAPhone(page);
  },
  { user: viewer },
);

step("a topic's page shows new messages, and is no consumer", async (page) => {
  /** @param {string} text */
  async function publish(text) {
    const status = await page.evaluate(
      async (body) => {
        const headers = { "Content-Type": "application/json" };
        return (await fetch("api/v1/messages/send", { method: "POST", headers, body })).status;
      },
      JSON.stringify({ destination: "topic://alerts", text }),
    );
    assert.equal(status, 200);
  }
  await visit(page, "topics");
  await publish("before");
  await visit(page, "topic", { name: "topic://alerts" });
  const live = page.getByLabel("Live traffic");
  await see(live, "Waiting for messages");
  await publish("first");
  await publish(markup);
  await see(live, "2 messages");
  assert.deepEqual(await live.locator(".preview").allInnerTexts(), [markup, "first"]);
  assert.equal((await api(page, "destination?name=topic://alerts")).consumers, 0);

  // Reading a message freezes the list.
  await unfold(live, "first");
  await see(live, "Priority");
  const watching = page.waitForRequest(/messages\/watch/);
  await press(live, "Follow");
  await watching;
});

step("a watcher is listed with a topic's consumers", async (page) => {
  await visit(page, "topic", { name: "topic://alerts", tab: "consumers" });
  await page.evaluate(() => {
    // The stream stays open until the page is left.
    void fetch("api/v1/messages/watch?destination=topic://alerts&selector=audited")
      .then((response) => response.text())
      .catch(() => "");
  });
  await see(page.locator("tr", { hasText: "audited" }), "watcher");
});

step(
  "a scheduled message's body can be read",
  async (page) => {
    await visit(page, "jobs");
    await follow(page.locator("tr", { hasText: "reports" }), /^ID:/);
    await see(page.locator("pre"), "later");
    await see(page, "AMQ_SCHEDULED_DELAY");
    await visit(page, "job", { id: "ID:other:1:1:1" });
    await see(page, "This job does not exist");
  },
  { user: viewer },
);
