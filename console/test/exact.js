// An action applies to exactly what was shown. These steps use a queue of their own, so they run on
// a slave of a replicated group, on a mesh, and on one with TLS and logins.

import assert from "node:assert/strict";
import { api, follow, post, press, rows, see, setting, step, visit } from "./step.js";

/** @typedef {import("./step.js").Page} Page */

const queue = "exact";
const name = `queue://${queue}`;
const login = setting.appPassword ? { user: "app", password: setting.appPassword } : {};

/**
 * send sends the messages with the numbers from first on, as their text and their property n.
 * @param {Page} page
 * @param {number} first
 * @param {number} count
 */
export function send(page, first, count, { destination = queue, at = "" } = {}) {
  const lines = Array.from({ length: count }, (_, i) => {
    const n = String(first + i);
    return JSON.stringify({
      headers: {},
      text: `m${n}`,
      properties: { n },
      propertyTypes: { n: "int" },
    });
  });
  return post(page, `${at}messages/send-file`, { destination, file: lines.join("\n"), ...login });
}

/** @type {(page: Page, at?: string) => Promise<{ entry: string, body: { text: string } }[]>} */
const messages = async (page, at = "") => (await api(page, `${at}messages?queue=${queue}`)).items;

/** @type {(page: Page, at?: string) => Promise<string>} */
const texts = async (page, at) => (await messages(page, at)).map(({ body }) => body.text).join(" ");

/** @type {(page: Page, n: number) => import("./step.js").Locator} */
const nthRow = (page, n) => page.locator(`tbody > tr:nth-child(${n})`);

/** @type {(page: Page, button: string, report: string) => Promise<void>} */
async function confirm(page, button, report) {
  await press(page.getByRole("dialog"), button);
  await see(page, report);
}

/**
 * exactSteps adds the steps.
 * @param {string} where
 * @param {string} address of the console
 * @param {string} other is a broker besides the opened one, in a mesh
 */
export function exactSteps(where, address, other = "") {
  /** @type {(title: string, body: (page: Page) => Promise<void>) => void} */
  const ownStep = (title, body) =>
    step(
      `${where}, ${title}`,
      async (page) => {
        await visit(page, "queues");
        await body(page);
        await visit(page, "queues");
        await post(page, "all/destinations/delete", { name });
      },
      { address, failures: /(404|409|422).*(exact|destinations\/delete)/ },
    );

  ownStep("a period selects messages, a dry run changes none, and a rate is kept", async (page) => {
    const dialog = page.getByRole("dialog");
    const longAgo = { since: "2001-01-01T00:00", until: "2002-01-01T00:00" };
    await send(page, 1, 4);
    await visit(page, "queue", { name, ...longAgo });
    await see(page, "No matching messages");
    await page.getByLabel("Until").fill("2101-01-01T00:00");
    await page.getByLabel("Selector").fill("n > 1 -- not the first");
    await page.keyboard.press("Enter");
    await see(page, "3 found");
    await press(page, "Move");
    await see(dialog, "Time: since 2001-01-01 00:00 and before 2101-01-01 00:00");
    await dialog.getByLabel("To queue").fill("slow");
    await press(dialog, "Dry run");
    await see(dialog, "Dry run: 3 messages would be moved.");
    assert.equal(await texts(page), "m1 m2 m3 m4");
    await dialog.getByLabel("Messages per second").fill("4");
    await confirm(page, "Move", "Moved 3 messages.");
    const { items } = await api(page, "messages?queue=slow");
    assert.ok(items[2].arrivedMs - items[0].arrivedMs >= 450, "the move has ignored its rate");
    await visit(page, "queues");
    await post(page, "all/destinations/delete", { name: "slow" });
  });

  ownStep("a ticked or opened message stands for no other with its id", async (page) => {
    await send(page, 1, 1, { destination: "original" });
    const copy = { action: "copy", queue: "original", to: queue };
    for (let i = 0; i < 3; i++) await post(page, "messages/apply", copy);
    await post(page, "destinations/delete", { name: "original" });
    const entries = async () => (await messages(page)).map(({ entry }) => entry);
    const [first, , third] = await entries();

    await visit(page, "queue", { name });
    await nthRow(page, 2).getByRole("checkbox").check();
    await press(page, "Delete");
    await confirm(page, "Delete", "Deleted 1 message.");
    assert.deepEqual(await entries(), [first, third]);

    await rows(page, 2);
    await follow(nthRow(page, 2), /^ID:/);
    await see(page, "Headers");
    await press(page, "Delete");
    await press(page.getByRole("dialog"), "Delete");
    await page.waitForURL(/#\/queue\?/);
    assert.deepEqual(await entries(), [first]);
  });

  ownStep("a selector's action is counted, and spares a later match", async (page) => {
    await send(page, 0, 5);
    await visit(page, "queue", { name, selector: "n < 3" });
    await see(page, "3 found");
    await send(page, -1, 1);
    await press(page, "Delete");
    await see(page.getByRole("dialog"), "Delete 3 messages of exact");
    await confirm(page, "Delete", "Deleted 3 messages.");
    assert.equal(await texts(page), "m3 m4 m-1");
  });

  ownStep("purging and deleting a queue spare the messages that arrive later", async (page) => {
    await send(page, 1, 2);
    await visit(page, "queue", { name });
    await press(page, "Purge");
    await see(page.getByRole("dialog"), "Delete all 2 messages of exact");
    await send(page, 3, 2);
    if (other) await send(page, 5, 1, { at: `at/${other}/` });
    await confirm(page, "Delete", "Deleted 2 messages.");
    assert.equal(await texts(page), "m3 m4");
    if (other) {
      assert.equal(await texts(page, `at/${other}/`), "m5");
      await post(page, `at/${other}/destinations/delete`, { name });
      await page.reload();
    }

    await press(page, "Delete queue");
    await send(page, 6, 1);
    await confirm(page, "Delete queue", "messages have arrived since it was counted");
    assert.equal(await texts(page), "m3 m4 m6");
    await press(page.getByRole("dialog"), "Cancel");
  });

  ownStep("an action never comes to mean the whole queue by accident", async (page) => {
    await send(page, 0, 52);
    await visit(page, "queue", { name });
    await see(page, "All 52");
    await page.getByLabel("Selector").fill("n = 1");
    await see(page, "Press Enter to apply");
    assert.equal(await page.getByLabel("Actions on messages").count(), 0);
    await page.getByLabel("Selector").fill("");

    await nthRow(page, 1).getByRole("checkbox").check();
    await press(page, /^Next/);
    await rows(page, 2);
    await nthRow(page, 2).getByRole("checkbox").check();
    await press(page, "Delete");
    await confirm(page, "Delete", "Deleted 2 messages.");
    assert.match(await texts(page), /^m1 m2 .* m50$/);
  });

  if (!other) return;
  ownStep(
    "a dialog names its brokers, and a broker's page stays with that broker",
    async (page) => {
      const at = `at/${other}/`;
      await send(page, 1, 2);
      await send(page, 3, 3, { at });
      await visit(page, "queue", { name });
      await rows(page, 5);
      await nthRow(page, 1).getByRole("checkbox").check();
      await nthRow(page, 4).getByRole("checkbox").check();
      await press(page, "Delete");
      await see(
        page.getByRole("dialog"),
        `Delete 2 messages of exact on ${setting.first ?? "mq1"}, ${other}?`,
      );
      await confirm(page, "Delete", "Deleted 2 messages.");
      assert.deepEqual([await texts(page), await texts(page, at)], ["m2", "m3 m5"]);

      await visit(page, "queue", { name, at: other });
      await rows(page, 2);
      await follow(nthRow(page, 1), /^ID:/);
      await see(page, "Headers");
      await press(page, "Delete");
      await press(page.getByRole("dialog"), "Delete");
      await see(page, `This is only ${other}`);
    },
  );
}
