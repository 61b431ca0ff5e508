// The story of docs/operating/teams.md, as Ann of the team "shop". Its commands have already run.

import assert from "node:assert/strict";
import { after } from "node:test";
import { browser, follow, press, rows, see, setting, step, visit } from "./step.js";
import { lose, withRoles } from "./withdrawn.js";

/** @typedef {import("./step.js").Page} Page */

const ann = { username: "ann", password: setting.password };
const orders = "queue://orders.new";

/**
 * annStep fails if any answer to the page has a message of the other team.
 * @type {(title: string, body: (page: Page) => Promise<void>) => void}
 */
const annStep = (title, body) =>
  step(
    title,
    async (page) => {
      /** @type {string[]} */
      const leaks = [];
      /** @param {import("playwright-core").Response} response */
      const check = async (response) => {
        const text = await response.text().catch(() => ""); // a stream may never end
        if (text.includes("foreign-secret")) leaks.push(response.url());
      };
      page.on("response", check);
      await body(page);
      page.off("response", check);
      assert.deepEqual(leaks, []);
    },
    { user: ann },
  );

/** @type {(page: Page, name: string | RegExp) => Promise<number>} */
const buttons = (page, name) => page.getByRole("button", { name, exact: true }).count();

annStep("an operator sees all figures, and can list only the team's queues", async (page) => {
  await visit(page, "queues");
  await see(page, "billing.new", "orders.new", "operator");
  await page.getByLabel("Only mine").check();
  await page.getByText("billing.new").waitFor({ state: "detached" });
  await see(page, "orders.new");
});

annStep("another team's queue has no messages and no actions", async (page) => {
  await visit(page, "queue", { name: "queue://billing.new" });
  await see(page, "You may not read these messages");
  assert.equal(await buttons(page, /^(Send|Purge|Pause|Delete queue)$/), 0);
});

annStep("a search finds an order where it waits and where it was consumed", async (page) => {
  await visit(page, "queue", { name: orders, grep: "4711" });
  await press(page, "Anywhere");
  await rows(page, 2); // the commands have replayed it
  const consumed = page.getByRole("row").filter({ hasText: "consumed" }).last();
  await see(consumed, "packer", setting.other);
  await follow(consumed, /^ID:/);
  await see(page, "order 4711", `packer on ${setting.other}`);
  assert.equal(await buttons(page, /^(Move|Delete)$/), 0);
});

annStep("an hour is replayed at ten messages a second", async (page) => {
  const dialog = page.getByRole("dialog");
  await visit(page, "queue", { name: orders });
  await press(page, "Consumed");
  await press(page, "Time");
  await page.getByLabel("Period").selectOption("Last hour");
  await see(page, "20 found");
  await press(page, "Replay");
  await dialog.getByLabel("Messages per second").fill("10");
  const began = Date.now();
  await press(dialog, "Replay");
  await see(page, "Replayed 20 messages.");
  assert.ok(Date.now() - began >= 1800, "the replay has ignored its rate");
  await press(page, "Waiting");
  await press(page, "Any time");
  await see(page, "All 43");
});

annStep("a retry of the shared dead letter queue takes only the team's own", async (page) => {
  await visit(page, "queue", { name: "queue://ActiveMQ.DLQ" });
  await see(page, "3 found", "orders.late");
  assert.equal(await buttons(page, /^(Pause|Delete queue)$/), 0);
  await press(page.getByRole("group", { name: "Actions on messages" }), "Retry");
  await press(page.getByRole("dialog"), "Retry");
  await see(page, "Retried 3 messages.", "No matching messages", "dead letters of other teams");
  await visit(page, "dead-letters");
  await press(page, "Retry");
  await press(page.getByRole("dialog"), "Retry");
  await see(page.getByRole("dialog"), "None of the messages that are in the queue now belongs to");
});

annStep("another team's job cannot be deleted", async (page) => {
  await visit(page, "jobs");
  await see(page.locator("tbody"), "billing.new");
  assert.equal(await buttons(page, "Delete"), 0);
});

annStep("an error that quotes another team's message is withheld", async (page) => {
  await visit(page, "events");
  await see(page, "the details need the permission to read these messages");
});

step(
  "open pages drop the messages of a team that their user has left",
  async (page) => {
    // The other broker withdraws the permission by itself.
    await visit(page, "queue", { name: "queue://billing.new", place: "consumed" });
    await follow(page, /^ID:/);
    await see(page, `Message on ${setting.other}`, "foreign-secret");
    await withRoles(setting.otherUsers, "bob", "hopwire-operator, shop");
    await see(page.getByRole("alert"), "not authorized");
    await lose(page, "foreign-secret");

    await visit(page, "queue", { name: "queue://ActiveMQ.DLQ", grep: "4711" });
    await see(page, "foreign-secret");
    await withRoles(setting.users, "bob", "hopwire-operator, shop");
    await lose(page, "foreign-secret");
    await see(page, "No matching messages");
  },
  { user: { ...ann, username: "bob" }, failures: /403/ },
);

after(() => browser.close());
