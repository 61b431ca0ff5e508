// The replicated group once more. Its master is killed here, so these steps come last.

import assert from "node:assert/strict";
import { carefulSteps } from "./careful.js";
import { see, setting, step, visit } from "./step.js";

carefulSteps("on a slave of a replicated group", setting.follower);

step(
  "a group's events have its lost members, and its incidents name them",
  async (page) => {
    // The master may be the member that was killed, whose own log has begun anew.
    await visit(page, "events", { filter: "warnings", search: "a member has" });
    await see(page.locator("tbody"), "a member has changed", "unreachable");
    await visit(page, "events", { filter: "incidents" });
    await see(page.locator("tbody"), /127\.0\.0\.1:\d+ (became|as) the master/);
    await see(page.locator("tbody"), /127\.0\.0\.1:\d+: this is .* last .*sample/);
  },
  { address: setting.follower },
);

step(
  "without a majority, a member has a short notice, its members, the fix and its warnings",
  async (page) => {
    await fetch(setting.lose);
    await visit(page, "");
    const notice = page.getByRole("alert").filter({ hasText: "voters can be reached" });
    await see(page, "The group has no majority", "To fix:");
    assert.doesNotMatch(await notice.innerText(), /hopwire members/);
    const [above, below] = [
      await notice.boundingBox(),
      await page.getByLabel("Members").boundingBox(),
    ];
    assert.ok(above && below && below.y - above.y < 100);
    await see(page.getByLabel("Latest warnings"), "a member has changed");
  },
  { address: setting.follower, failures: /503/ },
);
