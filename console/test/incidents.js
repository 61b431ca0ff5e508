// What the findings say during some incidents. These steps have their own brokers, and run in order.
// In their mesh, mq1 is dead, and mq2 and mq3 have been restarted since.

import assert from "node:assert/strict";
import { readFile, writeFile } from "node:fs/promises";
import { after } from "node:test";
import { browser, post, press, see, setting, step, visit } from "./step.js";

/** @typedef {import("./step.js").Page} Page */

/** @param {Page} page */
const findings = (page) => page.getByLabel("Needs attention");

/** @type {(page: Page, line: string) => Promise<void>} */
const seeCommand = (page, line) => see(findings(page).locator(".mono"), new RegExp(`^${line}$`));

step("a dead broker keeps its name when the others have restarted", async (page) => {
  await visit(page, "", { view: "map" });
  await see(findings(page), /mq1 has not answered for/);
  await see(page.locator(".totals"), "2 of 3");
  await page.locator('.broker.bad[data-broker="mq1"]').waitFor();
  assert.equal(await page.locator(".broker").count(), 3);
  await seeCommand(page, "hopwire retire mq1");
});

step("a command is set off with an argument that looks like a word", async (page) => {
  await visit(page, "queues");
  await post(page, "messages/send", { destination: "orders", text: "m" });
  await post(page, "destinations/pause", { name: "orders" });
  await visit(page, "", { view: "map" });
  await seeCommand(page, "hopwire resume (--broker mq2|--all-brokers) (queue://)?orders");
  await post(page, "destinations/delete", { name: "orders" });
});

step(
  "a broker of a mesh says that its connector is stopped",
  async (page) => {
    await visit(page, "bridges");
    await press(page.getByRole("row").filter({ hasText: "mq2" }), "Stop 2 bridges");
    await see(page.getByRole("dialog"), /This stops all 2 of its bridges, to .*mq2/);
    await press(page.getByRole("dialog"), "Stop");
    await see(page, "Stopped mesh");
    await visit(page, "connections", { at: "*" });
    await see(page, /Without mq1, mq2: .*hopwire connector start --broker mq3 mesh/);
    await visit(page, "", { view: "map" });
    await see(findings(page), "etwork connector mesh is stopped");
    await seeCommand(page, "hopwire connector start --broker mq3 mesh");
    assert.equal(await findings(page).getByText("is stopped").count(), 1);
  },
  { address: setting.stopped },
);

step("its peer advises starting that connector", async (page) => {
  await visit(page, "", { view: "map" });
  await see(findings(page), "etwork connector mesh of mq3 has been stopped");
  await seeCommand(page, "hopwire connector start --broker mq3 mesh");
  assert.doesNotMatch(await findings(page).innerText(), /retire mq3/);
  await visit(page, "connections", { at: "*" });
  await see(page, /Without mq3: .*hopwire connector start --broker mq3 mesh/);
});

step(
  "the finding about a hanging consumer leads to its connection, and can close it",
  async (page) => {
    await visit(page, "");
    const line = findings(page).getByRole("listitem").filter({ hasText: "hung" });
    const link = await line.getByRole("link", { name: "Connection" }).getAttribute("href");
    assert.match(link ?? "", /clientId=sleeper/);
    await press(line, "Disconnect");
    await press(page.getByRole("dialog"), "Close connection");
    await see(page, "Closed the connection of sleeper");
    await post(page, "destinations/delete", { name: "hung" });
  },
  { address: setting.reloading },
);

step(
  "an invalid file is a finding only until it has been corrected",
  async (page) => {
    const valid = await readFile(setting.file, "utf8");
    await writeFile(setting.file, valid.replace("</broker>", "<broken></broker>"));
    await visit(page, "");
    await see(findings(page), /configuration file is invalid/);
    await writeFile(setting.file, valid);
    await findings(page).waitFor({ state: "detached" });
  },
  { address: setting.reloading },
);

after(() => browser.close());
