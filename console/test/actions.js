// The actions. These steps use up the data that pages.js reads.

import assert from "node:assert/strict";
import { text } from "node:stream/consumers";
import { exactSteps } from "./exact.js";
import { api, follow, post, press, rows, see, setting, step, visit } from "./step.js";

/** @typedef {import("./step.js").Page} Page */

/**
 * confirm fills in the open dialog, presses its button and waits for the report.
 * @param {Page} page
 * @param {string} button
 * @param {string | RegExp} report
 * @param {Record<string, string>} fields by label
 */
async function confirm(page, button, report, fields = {}) {
  const dialog = page.getByRole("dialog");
  for (const [label, value] of Object.entries(fields)) {
    await dialog.getByLabel(label, { exact: true }).fill(value);
  }
  await press(dialog, button);
  await see(page.locator(".toasts"), report);
  await dialog.waitFor({ state: "detached" });
}

/** @type {(page: Page, queue: string) => Promise<number>} */
const size = async (page, queue) => (await api(page, `destination?name=${queue}`)).size;

/** @type {(page: Page, text: string) => import("./step.js").Locator} */
const row = (page, hasText) => page.getByRole("row").filter({ hasText });

step(
  "a queue is created, gets a traced message, and is paused and deleted",
  async (page) => {
    await visit(page, "trace");
    await press(page, "Start tracing");
    await confirm(page, "Start tracing", "Tracing is on");

    await visit(page, "queues");
    await press(page, "Create queue");
    await confirm(page, "Create", "Created queue://fresh", { Name: "fresh" });
    await see(page, "The queue is empty");
    await press(page, "Send");
    await press(page, "Add property");
    await page.getByLabel("Property type").selectOption("int");
    await page.getByText("Headers and delay").click();
    await confirm(page, "Send", /Sent ID:/, {
      Text: "hello",
      "Property name": "attempt",
      "Property value": "3",
      "Correlation id": "case-17",
      Priority: "0",
    });
    const [sent] = (await api(page, "messages?queue=fresh&selector=attempt=3")).items;
    assert.deepEqual([sent.body.text, sent.priority, sent.persistent], ["hello", 0, true]);

    await press(page, "Pause");
    await page.getByRole("button", { name: "Resume" }).waitFor();
    assert.equal((await api(page, "destination?name=fresh")).paused, true);
    await press(page, "Resume");
    await page.getByRole("button", { name: "Pause" }).waitFor();

    await follow(page, /^ID:/);
    await follow(page, "case-17");
    await see(page, sent.id, "received");
    await press(page, "Stop tracing");
    await see(page, "Not recording");

    await visit(page, "queue", { name: "queue://fresh" });
    await press(page, "Delete queue");
    await confirm(page, "Delete queue", "Deleted queue://fresh with 1 message");
    await visit(page, "queue", { name: "queue://fresh" });
    await see(page.getByRole("alert"), "fresh");
  },
  { failures: /404.*fresh/ },
);

step(
  "messages are copied, moved, deleted and purged",
  async (page) => {
    await visit(page, "queue", { name: "queue://work" });
    await rows(page, 50);
    await page.getByRole("checkbox").nth(1).check();
    await page.getByRole("checkbox").nth(2).check();
    await press(page, "Copy");
    await confirm(page, "Copy", "Copied 2 messages", { "To queue": "copies" });
    await page.getByRole("checkbox").nth(1).check();
    await press(page, "Delete");
    await confirm(page, "Delete", "Deleted 1 message");

    const selector = page.getByLabel("Selector");
    await selector.fill("n >");
    await selector.press("Enter");
    await page.getByRole("alert").waitFor();
    await selector.fill("n >= 55");
    await selector.press("Enter");
    await rows(page, 5);
    await press(page, "Move");
    await page.getByLabel("To queue").fill("work.>");
    await press(page.getByRole("dialog"), "Move");
    await page.getByRole("dialog").getByRole("alert").waitFor();
    await confirm(page, "Move", "Moved 5 messages", { "To queue": "moved" });
    await see(page, "No matching messages");

    await press(page, "Purge");
    await press(page.getByRole("dialog"), "Cancel");
    const sizes = await Promise.all(["work", "copies", "moved"].map((queue) => size(page, queue)));
    assert.deepEqual(sizes, [54, 2, 5]);
    await see(page.locator(".stats"), /^54$/);
    await press(page, "Purge");
    await see(page.getByRole("dialog"), "Delete all 54 messages of work on hub?");
    await confirm(page, "Delete", "Deleted 54 messages");
    assert.equal(await size(page, "work"), 0);
    await press(page, "Reasons");
    await see(page.getByLabel("Where messages went"), "Purged or deleted", /Moved .* to .*moved/);
  },
  { failures: /422.*selector=/ },
);

step("a search is exported and moved, without a message that arrives later", async (page) => {
  await visit(page, "queue", { name: "queue://haystack" });
  await page.getByLabel("Text in the body").fill('"NUMBER":2');
  await page.getByLabel("Text in the body").press("Enter");
  await see(page, "Found 11 of 30 messages");
  assert.equal(await page.locator("mark").first().innerText(), '"number":2');
  await page.getByLabel("Match case").check();
  await see(page, "No matching messages");
  await page.getByLabel("Match case").uncheck();
  await see(page, "11 found");

  await post(page, "messages/send", { destination: "haystack", text: '{"number":200}' });
  // The queue's figures follow the message each second, and the search stays as it is.
  await see(page, "31 enqueued");
  for (let i = 0; i < 3; i++) await page.waitForResponse(/\/destination\?/);
  await see(page, "Found 11 of 30 messages");
  const [download] = await Promise.all([page.waitForEvent("download"), follow(page, "Export")]);
  assert.equal(download.suggestedFilename(), "haystack.jsonl");
  const lines = (await text(await download.createReadStream())).trim().split("\n");
  assert.deepEqual([lines.length, JSON.parse(lines[0] ?? "").propertyTypes], [11, { n: "int" }]);
  await press(page, "Move");
  await confirm(page, "Move", "Moved 11 messages", { "To queue": "needles" });
  await see(page, "Found 1 of 20 messages");
  await press(page, "Send file");
  await page.getByLabel("File from an export").setInputFiles(await download.path());
  await confirm(page, "Send", "Sent 11 messages");
  await see(page, "Found 12 of 31 messages");
});

exactSteps("on a slave of a replicated group", setting.follower);

step("a dialog says so if its action would change nothing, or lose a part", async (page) => {
  const dialog = page.getByRole("dialog");
  await visit(page, "queues");
  await press(page, "Create queue");
  await dialog.getByLabel("Name").fill("copies");
  await press(dialog, "Create");
  await see(dialog, /copies already exists/);
  await press(dialog, "Cancel");

  await visit(page, "queue", { name: "queue://copies" });
  await press(page, "Send");
  for (const i of [0, 1]) {
    await press(dialog, "Add property");
    await dialog.getByLabel("Property name").nth(i).fill("twice");
  }
  await press(dialog, "Send");
  await see(dialog, "There are two properties named twice");
  await press(dialog, "Cancel");

  await press(page, "Purge");
  await post(page, "destinations/purge", { name: "copies" });
  await press(dialog, "Delete");
  await see(dialog, "No message was deleted");
});

step(
  "a number that is too large is refused in words",
  async (page) => {
    const dialog = page.getByRole("dialog");
    /** @type {(label: string, button: string) => Promise<void>} */
    const refuses = async (label, button) => {
      await dialog.getByLabel(label).fill("1000000000000000000000");
      await press(dialog, button);
      await dialog.locator("input:out-of-range:focus").waitFor();
      await press(dialog, "Cancel");
    };
    await visit(page, "queue", { name: "queue://copies" });
    await press(page, "Send");
    await page.getByText("Headers and delay").click();
    await refuses("Time to live", "Send");
    await assert.rejects(
      post(page, "messages/send", { destination: "copies", text: "", timeToLiveMs: 1e21 }),
      /body.timeToLiveMs: the number is too large/,
    );
    await visit(page, "trace");
    await page.getByRole("button", { name: /^(Start|Stop) tracing$/ }).waitFor();
    await post(page, "tracing", { oneIn: 0 });
    await press(page, "Start tracing");
    await refuses("Record one message in", "Start tracing");
  },
  { failures: /422.*messages\/send/ },
);

step("a long id keeps its end, and on a phone the tick box covers no text", async (page) => {
  await page.setViewportSize({ width: 390, height: 760 });
  await visit(page, "queues");
  await post(page, "messages/send", { destination: "wide", text: "word ".repeat(50) });
  await visit(page, "queue", { name: "queue://wide" });
  const link = page.locator("tbody small.one-line a");
  await link.evaluate((a) => (a.style.maxWidth = "15ch")); // as if the host's name were long
  const isEndShown = await link.evaluate((a) => {
    const id = a.querySelector("bdi")?.firstChild;
    if (!id?.textContent) return false;
    const last = document.createRange();
    last.setStart(id, id.textContent.length - 1);
    last.setEnd(id, id.textContent.length);
    const [character, box] = [last.getBoundingClientRect(), a.getBoundingClientRect()];
    return character.left >= box.left && character.right <= box.right + 1;
  });
  assert.ok(isEndShown);
  const preview = await page.locator("tbody .preview").boundingBox();
  const tick = await page.locator("tbody").getByRole("checkbox").boundingBox();
  assert.ok(preview && tick && preview.x + preview.width <= tick.x);
  await visit(page, "queues");
  await post(page, "destinations/delete", { name: "wide" });
});

step("a send that waits can be stopped, which does not promise too much", async (page) => {
  await page.route("**/messages/send", () => {}); // it never answers
  await visit(page, "queue", { name: "queue://copies" });
  await press(page, "Send");
  await press(page.getByRole("dialog"), "Send");
  await press(page.getByRole("dialog"), "Stop");
  await see(page, "The message may already have been sent");
});

step(
  "a slave's console says that the process and the log are the master's",
  async (page) => {
    await visit(page, "broker");
    await see(page, /^Process of the master/);
    const { address } = (await api(page, "overview")).status.group;
    await visit(page, "");
    await see(page.getByRole("listitem").filter({ hasText: address }), "this broker");
    await visit(page, "events");
    await see(page, "the master's log");
  },
  { address: setting.follower },
);

step(
  "a tab whose login is refused stops asking",
  async (page) => {
    await visit(page, "queues");
    await see(page, "copies");
    await page.route("**/api/v1/**", (route) => route.fulfill({ status: 401, json: {} }));
    await see(page, "The login is no longer valid");
    await page.waitForLoadState("networkidle");
  },
  { failures: /401/ },
);

step("a search can be stopped, and then offers no action on its result", async (page) => {
  await page.route("**/messages/search?*", () => {}); // it never answers
  await visit(page, "queue", { name: "queue://haystack", grep: "number" });
  await press(page, "Stop");
  await see(page, "The search was stopped");
  assert.equal(await page.getByLabel("Actions on messages").count(), 0);
});

step("one group of dead letters is retried", async (page) => {
  await visit(page, "queue", { name: "queue://ActiveMQ.DLQ" });
  await see(row(page, "letters"), "exceeds redelivery policy limit", /^3$/);
  await press(row(page, "letters"), "Retry");
  await confirm(page, "Retry", "Retried 3 messages");
  const enqueued = async (/** @type {string} */ queue) =>
    (await api(page, `destination?name=${queue}`)).enqueued;
  assert.deepEqual([await enqueued("letters"), await enqueued("emails")], [6, 2]);
});

step("a dead letter is retried from its page", async (page) => {
  await visit(page, "queue", { name: "queue://ActiveMQ.DLQ" });
  await press(row(page, "emails"), "Show");
  await see(page, "Found 2 of");
  await see(page.locator("tbody"), "Failed in emails");
  await follow(page, /^ID:/);
  await see(page, "dlqDeliveryFailureCause", "emails");
  await press(page, "Retry");
  await see(page.getByRole("dialog"), "Failed in emails.");
  await confirm(page, "Retry", "Retried 1 message");
  assert.equal((await api(page, "destination?name=emails")).enqueued, 3);
});

step("clients, subscriptions, jobs, transactions and bridges are managed", async (page) => {
  await visit(page, "connections");
  await press(row(page, "unwanted"), "Disconnect");
  await confirm(page, "Close connection", "Closed the connection");
  await row(page, "unwanted").waitFor({ state: "detached" });

  await visit(page, "topic", { name: "topic://prices" });
  await press(page, "Delete topic");
  await see(page.getByRole("dialog"), "cannot be deleted while it has 1 durable subscription");
  assert.deepEqual(await page.getByRole("dialog").getByRole("button").allInnerTexts(), ["Close"]);
  await visit(page, "durables");
  await press(row(page, "nightly"), "Delete");
  await see(page.getByRole("dialog"), "its 1 message and all that arrive until then");
  await confirm(page, "Delete subscription", "Deleted nightly");
  await rows(page, 2);

  await visit(page, "jobs");
  await press(row(page, "reports"), "Delete");
  await confirm(page, "Delete job", "Deleted the job");
  await see(page, "No scheduled jobs");

  await visit(page, "transactions");
  /** @param {number} n */
  const sending = (n) => page.locator(`tr:has([data-label=Sends] :text-is("${n}"))`);
  await press(sending(2), "Commit");
  await confirm(page, "Commit", "Committed");
  await press(sending(1), "Roll back");
  await confirm(page, "Roll back", "Rolled back");
  await see(page, "No transaction is waiting");
  assert.equal(await size(page, "ledger"), 2);

  await visit(page, "bridges");
  await press(row(page, "to-legacy"), "Stop");
  await confirm(page, "Stop", "Stopped to-legacy");
  await press(row(page, "to-legacy"), "Start");
  await see(row(page, "to-legacy"), "running");

  await visit(page, "events", { search: "operator" });
  await see(page, /unwanted/);
});
