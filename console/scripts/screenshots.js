// Takes screenshots of the console of hopwire demo --stay:
//
//   node scripts/screenshots.js URL DIRECTORY [PATTERN]
//
// The files are named PAGE-LOOK.png. With a pattern, only the names that match it are taken.

import { desktop, launch, phone } from "../test/browser.js";

const [url, directory, pattern = ""] = process.argv.slice(2);
if (!url || !directory) throw new Error("usage: screenshots.js URL DIRECTORY [PATTERN]");

const dead = await (await fetch(`${url}api/v1/messages?queue=ActiveMQ.DLQ`)).json();

const pages = {
  map: "",
  stuck: "?queue=queue://refunds",
  bridge: '?link=["billing","hub"]',
  peer: "?broker=warehouse",
  machines: "?view=machines",
  queues: "queues",
  queue: "queue?name=queue://refunds",
  busy: "queue?name=queue://orders&tab=consumers",
  why: "queue?name=queue://refunds&tab=reasons",
  charts: "queue?name=queue://orders&tab=history",
  parts: "queue?name=queue://orders&tab=brokers",
  settings: "queue?name=queue://orders&tab=settings",
  letters: "dead-letters",
  dead: "queue?name=queue://ActiveMQ.DLQ",
  search: "queue?name=queue://refunds&grep=1",
  message: `message?queue=queue://ActiveMQ.DLQ&id=${dead.items[0].id}`,
  topics: "topics",
  topic: "topic?name=topic://stock.levels",
  connections: "connections",
  connection: "connection?clientId=mailer",
  durables: "durables",
  jobs: "jobs",
  transactions: "transactions",
  trace: "trace?by=correlationId&search=order-1002",
  events: "events",
  incidents: "events?filter=incidents",
  broker: "broker",
  users: "users",
  bridges: "bridges",
  history: "bridge?name=billing",
  reasons: "reasons?search=bridge",
};

/** @type {Record<string, import("playwright-core").BrowserContextOptions>} */
const looks = {
  light: { viewport: desktop, colorScheme: "light" },
  dark: { viewport: desktop, colorScheme: "dark" },
  phone: { viewport: phone, colorScheme: "light", isMobile: true, hasTouch: true },
};

const browser = await launch();
for (const [look, options] of Object.entries(looks)) {
  const page = await browser.newPage(options);
  page.on("pageerror", (error) => console.error(error));
  for (const [name, route] of Object.entries(pages)) {
    if (!new RegExp(pattern).test(`${name}-${look}`)) continue;
    await page.goto(`${url}#/${route}`);
    await page.waitForTimeout(500);
    await page.locator(".loading").first().waitFor({ state: "detached" });
    await page.screenshot({ path: `${directory}/${name}-${look}.png`, fullPage: look === "phone" });
  }
  await page.close();
}
await browser.close();
