// What every step has: a blank page, and the checks that hold whatever it does.

import assert from "node:assert/strict";
import { test } from "node:test";
import { desktop, launch } from "./browser.js";

/** @typedef {import("playwright-core").Page} Page */
/** @typedef {import("playwright-core").Locator} Locator */

/** @type {Record<"console" | "proxied" | "slave" | "member" | "master" | "follower" | "edge" | "absent" | "markup" | "view" | "lastPid" | "stopped" | "reloading" | "file" | "password" | "appPassword" | "first" | "other" | "restart" | "lose" | "users" | "otherUsers", string>} */
export const setting = JSON.parse(process.env.CONSOLE_SETTING ?? "{}");
export const browser = await launch();

const operator = setting.password
  ? { username: "admin", password: setting.password } // of hopwire init
  : { username: "operator", password: "hunter22" };
export const viewer = { username: "viewer", password: "letmelook" };

/** A step waits this long for anything, because the machine may be heavily loaded. */
const patienceMs = 60_000;

/** A new page costs more than most steps, so each user keeps one. @type {Map<object, Page>} */
const pages = new Map();
/** base is the console's address in the running step. */
let base = "";

/**
 * newPageOf opens a page whose operator has chosen the view of the setting, if it has one.
 * @param {typeof operator} user
 */
async function newPageOf(user) {
  const localStorage = setting.view ? [{ name: "hopwire.view", value: setting.view }] : [];
  const addresses = [setting.console, setting.proxied ?? setting.console];
  const origins = addresses.map((address) => ({ origin: new URL(address).origin, localStorage }));
  return browser.newPage({
    httpCredentials: user,
    ignoreHTTPSErrors: true,
    storageState: { cookies: [], origins },
  });
}

/** @param {typeof operator} user */
async function blankPageOf(user) {
  const page = pages.get(user) ?? (await newPageOf(user));
  pages.set(user, page);
  page.setDefaultTimeout(patienceMs);
  await page.setViewportSize(desktop);
  // Without a GPU, the map's animation would take a whole processor.
  await page.emulateMedia({ colorScheme: "light", reducedMotion: "reduce" });
  return page;
}

/**
 * step runs body on a blank page. It fails on any uncaught error, console error, violation of the
 * content security policy, dialog, or request outside the console's address.
 *
 * @param {string} name
 * @param {(page: Page) => Promise<void>} body
 * @param {{ user?: typeof operator, address?: string, failures?: RegExp }} options
 *   failures matches the failed requests that the step provokes.
 */
export function step(name, body, { user = operator, address = setting.console, failures } = {}) {
  void test(name, async () => {
    const page = await blankPageOf(user);
    base = address;
    /** @type {string[]} */
    const faults = [];
    page.on("pageerror", (error) => faults.push(String(error)));
    page.on("dialog", (dialog) => faults.push(`dialog: ${dialog.message()}`));
    page.on("request", (request) => {
      if (!request.url().startsWith(address)) faults.push(`request: ${request.url()}`);
    });
    // Chromium reports violations of the policy here too.
    page.on("console", (message) => {
      const line = `${message.text()} ${message.location().url}`;
      if (message.type() === "error" && !failures?.test(line)) faults.push(line);
    });
    try {
      await body(page);
    } catch (cause) {
      const shown = await page.locator("body").innerText();
      throw new Error(`${faults.join("\n")}\nThe page shows:\n${shown}`, { cause });
    } finally {
      for (const event of ["pageerror", "dialog", "request", "console"]) {
        page.removeAllListeners(event);
      }
      await page.goto("about:blank");
      await page.unrouteAll();
    }
    assert.deepEqual(faults, []);
  });
}

/**
 * visit opens a route.
 * @param {Page} page
 * @param {string} route
 * @param {Record<string, string>} params
 */
export async function visit(page, route, params = {}) {
  await page.goto(`${base}#/${route}?${new URLSearchParams(params)}`);
}

/**
 * see waits until each text is shown.
 * @param {Page | Locator} within
 * @param {(string | RegExp)[]} texts
 */
export async function see(within, ...texts) {
  for (const text of texts)
    await within.getByText(text).filter({ visible: true }).first().waitFor();
}

/**
 * click waits until the mouse could click an element, and then clicks it in one event. The pages
 * are live, and on a busy machine an update can move the element while the mouse button is down.
 * @param {Locator} target
 */
async function click(target) {
  await target.click({ trial: true });
  await target.dispatchEvent("click");
}

/**
 * press clicks a button.
 * @param {Page | Locator} within
 * @param {string | RegExp} name
 */
export const press = (within, name) => click(within.getByRole("button", { name, exact: true }));

/**
 * follow clicks the first link with that name.
 * @param {Page | Locator} within
 * @param {string | RegExp} name
 */
export const follow = (within, name) => click(within.getByRole("link", { name }).first());

/**
 * rows waits until the page's table has that many rows.
 * @param {Page} page
 * @param {number} n
 */
export const rows = (page, n) => page.locator(`tbody > tr:nth-child(${n}):last-child`).waitFor();

/**
 * api asks the broker itself, to check what an action has done.
 * @param {Page} page
 * @param {string} path
 */
export const api = async (page, path) => (await page.request.get(`${base}api/v1/${path}`)).json();

/**
 * post changes something as another tab would, so the page does not know of it.
 * @param {Page} page
 * @param {string} path
 * @param {object} data
 */
export async function post(page, path, data) {
  const failure = await page.evaluate(
    async ([url, body]) => {
      const headers = { "Content-Type": "application/json" };
      const response = await fetch(`api/v1/${url}`, { method: "POST", body, headers });
      return response.ok ? "" : response.text();
    },
    [path, JSON.stringify(data)],
  );
  assert.equal(failure, "");
}
