// A mesh with the files of hopwire init --mesh, which has TLS and logins everywhere. These steps
// have their own brokers.

import assert from "node:assert/strict";
import { after } from "node:test";
import { carefulSteps } from "./careful.js";
import { exactSteps } from "./exact.js";
import { browser, post, press, see, setting, step, visit } from "./step.js";

step(
  "a send that needs a login asks for it, and names no address",
  async (page) => {
    const dialog = page.getByRole("dialog");
    await visit(page, "queues");
    await post(page, "destinations/create", { name: "first" });
    await visit(page, "queue", { name: "queue://first", at: setting.first });
    await press(page, "Send");
    await press(dialog, "Send");
    await see(dialog, "give the name and password of a broker user");
    assert.doesNotMatch(await dialog.innerText(), /localhost|61616/);
    await dialog.getByLabel("User", { exact: true }).fill("app"); // it waits until the field shows
    await dialog.getByLabel("Password").fill(setting.appPassword);
    await press(dialog, "Send");
    await see(page, /Sent ID:/);
  },
  { failures: /403.*messages\/send/ },
);

exactSteps("on a secured mesh", setting.console, setting.other);

step("tracing is switched on and off for all brokers", async (page) => {
  await visit(page, "trace");
  await press(page, "Start tracing");
  await press(page.getByRole("dialog"), "Start tracing");
  await see(page, "Recording every message on 2 of 2 brokers");
  await press(page, "Stop tracing");
  await see(page, "Tracing is off for 2 brokers", "Not recording");
});

carefulSteps("on a secured mesh", setting.console);

step(
  "a refused login is a sentence",
  async (page) => {
    await page.goto(setting.console);
    await see(page, /^The console cannot be opened: [^{}]*password/);
  },
  { user: { username: "admin", password: "wrong" }, failures: /401/ },
);

after(() => browser.close());
