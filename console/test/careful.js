// Actions that break off, and dialogs that must say all that they do. Like those of exact.js, these
// steps run on a slave of a replicated group and on a secured mesh. Both have six consumed messages
// in the queue invoices.

import assert from "node:assert/strict";
import { phone } from "./browser.js";
import { send } from "./exact.js";
import { api, follow, post, press, rows, see, setting, step, visit } from "./step.js";

/** @typedef {import("./step.js").Page} Page */
/** @typedef {{ id: string, redeliveries: number, broker: string }} Copy */

const queue = "careful";
const name = `queue://${queue}`;
const invoices = "queue://invoices";
const login = setting.appPassword ? { user: "app", password: setting.appPassword } : {};

/** @param {Page} page */
const actions = (page) => page.getByLabel("Actions on messages");

/** @type {(page: Page, label: string, text: string) => Promise<void>} */
async function enter(page, label, text) {
  await page.getByLabel(label).fill(text);
  await page.getByLabel(label).press("Enter");
}

/**
 * breakStep lets the broker run the nth step of an action, calls meanwhile, and drops the answer.
 * @type {(page: Page, n: number, meanwhile?: () => Promise<unknown>) => Promise<unknown>}
 */
function breakStep(page, n, meanwhile) {
  let steps = 0;
  return page.route("**/messages/apply", async (route) => {
    if (!route.request().postData()?.includes('"position') || ++steps !== n)
      return route.fallback();
    await route.fetch();
    await meanwhile?.();
    return route.abort();
  });
}

/**
 * wantCopies checks that a queue has count different messages, and that each repeat has the flag.
 * @type {(page: Page, target: string, count: number) => Promise<number>} the number of repeats
 */
async function wantCopies(page, target, count) {
  /** @type {Copy[]} */
  const copies = (await api(page, `all/messages?queue=${target}`)).items;
  const repeats = copies.filter(({ id }, i) => copies.findIndex((x) => x.id === id) < i);
  assert.equal(copies.length - repeats.length, count);
  assert.deepEqual(
    repeats.filter(({ redeliveries }) => redeliveries === 0),
    [],
  );
  return repeats.length;
}

/** @type {(page: Page, button: string, to: string, rate: string) => Promise<void>} */
async function start(page, button, to, rate) {
  const dialog = page.getByRole("dialog");
  await press(actions(page), button);
  await dialog.getByLabel("To queue").fill(to);
  await dialog.getByLabel("Messages per second").fill(rate);
  await press(dialog, button);
}

/**
 * carefulSteps adds the steps. The last one kills a broker.
 * @param {string} where
 * @param {string} address of the console
 */
export function carefulSteps(where, address) {
  /** @type {(title: string, body: (page: Page) => Promise<void>, failures?: RegExp) => void} */
  const ownStep = (title, body, failures = /^$/) =>
    step(
      `${where}, ${title}`,
      async (page) => {
        await visit(page, "queues");
        await body(page);
        await visit(page, "queues");
        const { items } = await api(page, `all/destinations?search=${queue}`);
        for (const item of items) await post(page, "all/destinations/delete", { name: item.name });
      },
      { address, failures: new RegExp(`404.*careful|${failures.source}`) },
    );

  ownStep(
    "a copy that is cut off or stopped is continued, without the later messages",
    async (page) => {
      const dialog = page.getByRole("dialog");
      await send(page, 1, 6, { destination: queue });
      await visit(page, "queue", { name });
      await breakStep(page, 2);
      await start(page, "Copy", "careful.copies", "2");
      await see(dialog, "Copied at least 2 of 6 messages.", "get the redelivered flag");
      assert.doesNotMatch(await dialog.innerText(), /Nothing was changed/);
      await send(page, 7, 1, { destination: queue });
      await press(dialog, "Continue");
      await see(page, "Copied 6 messages. Possible repeats, with the redelivered flag: 2.");
      assert.equal(await wantCopies(page, "careful.copies", 6), 2);

      await see(page, "All 7");
      await start(page, "Move", "/queue/careful.moved", "0.001");
      await see(dialog, "1 of 7 done");
      await press(dialog, "Stop");
      await see(dialog, "Moved 1 of 7 messages.", "It was stopped.");
      await post(page, "destinations/purge", { name });
      await press(dialog, "Continue");
      await see(
        dialog,
        "The action is incomplete",
        "Moved 1 message. No longer there: 6 messages.",
      );
      await press(dialog, "Close");
      assert.equal(await wantCopies(page, "careful.moved", 1), 0);
    },
    /ERR_FAILED/,
  );

  ownStep(
    "a broker that has no steps is asked for the whole copy, and only once",
    async (page) => {
      const json = { status: 422, detail: "body.begin: unexpected property" }; // as of 0.10.0
      await send(page, 1, 2, { destination: queue });
      await visit(page, "queue", { name });
      await page.route("**/messages/apply", async (route) => {
        if (route.request().postDataJSON().begin) return route.fulfill({ status: 422, json });
        await route.fetch();
        return route.abort();
      });
      await start(page, "Copy", "careful.copies", "");
      await see(page.getByRole("dialog"), "Some messages may have been copied", "earlier release");
      await press(page.getByRole("dialog"), "Close");
      assert.equal(await wantCopies(page, "careful.copies", 2), 0);
    },
    /ERR_FAILED|422/,
  );

  ownStep("a time is applied as it is shown, or else no action is offered", async (page) => {
    await send(page, 1, 3, { destination: queue });
    await visit(page, "queue", { name });
    await see(page, "All 3");
    await press(page, "Time");
    await page.getByLabel("Until").fill("2001-01-05");
    await see(page, "Press Enter to apply");
    assert.equal(await actions(page).count(), 0);
    await page.getByLabel("Until").press("Enter");
    await see(page, "No matching messages");
    assert.equal(await page.getByLabel("Until").inputValue(), "2001-01-05 00:00");

    for (const [since = "", problem = ""] of [
      ["yesterday 06:30", "Until must be after Since"],
      ["5/1/2001", '"5/1/2001" is not a time'],
      ["2001-02-30", "is not a time"],
    ]) {
      await enter(page, "Since", since);
      await see(page.getByRole("alert"), problem);
      assert.equal(await actions(page).count(), 0);
    }
    await page.getByLabel("Period").selectOption("Last 10 minutes");
    await see(page, "3 found");
    await page.getByLabel("Selector").fill("n = 1");
    await page.getByLabel("Period").selectOption("Last hour");
    await page.waitForResponse(/messages\/search/);
    await see(page, "Press Enter to apply");
    assert.equal(await actions(page).count(), 0);

    await page.setViewportSize(phone);
    const field = await page.getByLabel("Since").boundingBox();
    const card = await page.locator(".card:has(> .toolbar)").boundingBox();
    assert.ok(field && card && field.x + field.width <= card.x + card.width - 8);
  });

  ownStep("ticks outlast a tab, can be cleared, and a dialog ends with its page", async (page) => {
    await send(page, 1, 3, { destination: queue });
    await visit(page, "queue", { name });
    await page.locator("tbody").getByRole("checkbox").first().check();
    await press(page, "Consumers");
    await see(page, "No consumers");
    await press(page, "Messages");
    await see(page, "1 selected");
    await enter(page, "Selector", "n > 1");
    await see(page, "No message is selected any more", "2 found");

    await page.locator("tbody").getByRole("checkbox").first().check();
    await post(page, "destinations/purge", { name });
    await press(page, "Reload the messages");
    await see(page, "The queue is empty", "1 selected");
    await press(page, "Clear the selection");
    await actions(page).waitFor({ state: "detached" });

    await press(page, "Purge");
    await see(page.getByRole("dialog"), "whatever the list shows");
    await page.goBack();
    await page.getByRole("dialog").waitFor({ state: "detached" });
  });

  ownStep(
    "names, bytes, jobs and refusals are shown as they are",
    async (page) => {
      const dialog = page.getByRole("dialog");
      await press(page, "Create queue");
      await dialog.getByLabel("Name").fill(`/queue/${queue}`);
      await press(dialog, "Create");
      await see(page, `Created ${name}.`);
      const file = JSON.stringify({ headers: {}, properties: {}, bytes: btoa("plain bytes") });
      await post(page, "messages/send-file", { destination: queue, file, ...login });
      await see(page.locator("tbody"), "plain bytes");
      await press(actions(page), "Move");
      await dialog.getByLabel("To queue").fill(queue);
      await press(dialog, "Move");
      await see(dialog, "No message was moved. A move to the same queue takes only");
      await press(dialog, "Cancel");

      // A new queue makes the count of a search as invalid as a restart does.
      await enter(page, "Selector", "JMSPriority >= 0");
      await see(page, "1 found");
      await page.route(/\/destination\?/, () => {}); // the page does not notice
      await post(page, "destinations/delete", { name });
      await send(page, 1, 1, { destination: queue });
      await follow(page, "Export");
      await see(page.locator(".toasts"), "look at it again");

      const properties = Object.entries({ DELAY: "3600000", PERIOD: "2000" }).map(
        ([key, value]) => ({
          name: `AMQ_SCHEDULED_${key}`,
          type: "long",
          value,
        }),
      );
      await post(page, "messages/send", { destination: queue, text: "soon", properties, ...login });
      await page.unroute(/\/destination\?/);
      await visit(page, "queue", { name });
      await page.reload();
      await press(page, "Delete queue");
      await see(dialog, "Not deleted: 1 scheduled message");
      await press(dialog, "Delete queue");
      await see(page.locator(".toasts"), /ot deleted: 1 scheduled message/);
      await visit(page, "jobs");
      await see(page.locator("tbody"), /^soon$/, /^once$/);
      await press(page, "Delete");
      await see(dialog, /Job ID:.*, due at \d{4}-/);
      await press(dialog, "Delete job");
      await see(page, "Deleted the job");
    },
    /409.*messages\/export/,
  );

  ownStep("the groups of dead letters follow their queue", async (page) => {
    const copy = { action: "copy", queue, to: "careful.DLQ" };
    await send(page, 1, 2, { destination: queue });
    await post(page, "messages/apply", copy);
    await visit(page, "queue", { name: "queue://careful.DLQ" });
    const groups = page.getByLabel("Dead letters by origin and cause");
    await see(groups, /^2$/);
    await post(page, "messages/apply", copy);
    await see(groups, /^4$/);
    await press(groups, "Retry");
    await see(page.getByRole("dialog"), "Retry 4 messages");
  });

  ownStep("the consumed messages are named, exported and found again", async (page) => {
    await visit(page, "queue", { name: invoices, place: "consumed", grep: "number" });
    await rows(page, 6);
    await follow(page, /^ID:/);
    await see(page, "Consumed by");
    await follow(page.locator(".page-header"), "invoices");
    await see(page, "6 found");
    await press(page, "Anywhere");
    await see(page, /^Since$/, "6 found");
    const [download] = await Promise.all([page.waitForEvent("download"), follow(page, "Export")]);
    assert.equal(download.suggestedFilename(), "invoices.jsonl");
    const lines = await (await download.createReadStream()).toArray();
    assert.equal(lines.join("").trim().split("\n").length, 6);
    await press(page, "Delete queue");
    await see(page.getByRole("dialog"), "its 0 messages and the 6 consumed messages that it keeps");
  });

  ownStep(
    "a replay is continued after its broker was killed",
    async (page) => {
      const dialog = page.getByRole("dialog");
      await visit(page, "queue", { name: invoices, place: "consumed" });
      await see(page, "All 6");
      await breakStep(page, 2, () => fetch(setting.restart));
      await start(page, "Replay", "careful.again", "2");
      await see(dialog, "Replayed at least 2 of 6 messages.");
      const isBack = async () => {
        const search = await api(page, "all/messages/search?queue=invoices&consumed=true");
        return search.complete && search.matched === 6;
      };
      while (!(await isBack().catch(() => false))) await page.waitForTimeout(200);
      await press(dialog, "Continue");
      // A broker that has restarted flags all its further copies, and not only the repeated step.
      await see(page, /Replayed 6 messages\. Possible repeats, with the redelivered flag: [2-4]\./);
      assert.equal(await wantCopies(page, "careful.again", 6), 2);
    },
    /ERR_|50[023]|409/,
  );
}
