// A broker with a few dead letters, on a disk that another file has filled.

import assert from "node:assert/strict";
import { after } from "node:test";
import { browser, see, step, visit } from "./step.js";

step("a disk that other files fill is not blamed on the dead letters", async (page) => {
  await visit(page, "");
  const finding = page.locator(".finding").filter({ hasText: "other files take" });
  await see(finding, "free disk space");
  assert.doesNotMatch(await finding.innerText(), /DLQ|consume|retry/);
});

after(() => browser.close());
