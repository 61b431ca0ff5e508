// Uses examples/websocket at each URL of the arguments, and prints what the page shows.

import { launch } from "./browser.js";

const browser = await launch();
try {
  for (const url of process.argv.slice(2)) {
    const page = await browser.newPage();
    page.setDefaultTimeout(60_000);
    await page.goto(url);
    const status = page.getByRole("status").filter({ hasText: "connected" });
    const state = await status.textContent();
    if (state !== "connected") {
      console.log(state);
      continue;
    }
    await page.getByLabel("Message").fill("Zażółć <b>😀");
    await page.getByRole("button").click();
    console.log(await page.getByRole("listitem").textContent());
  }
} finally {
  await browser.close();
}
