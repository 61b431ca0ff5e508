// The replicated group once more. Its master is killed here, so these steps come last.

import { carefulSteps } from "./careful.js";
import { see, setting, step, visit } from "./step.js";

carefulSteps("on a slave of a replicated group", setting.follower);

step(
  "a group's events have its lost members, and its incidents name them",
  async (page) => {
    await visit(page, "events", { filter: "warnings", search: "member" });
    await see(page.locator("tbody"), "a member has changed", "unreachable");
    await visit(page, "events", { filter: "incidents" });
    await see(page.locator("tbody"), /127\.0\.0\.1:\d+ (became|as) the master/);
    await see(page.locator("tbody"), /127\.0\.0\.1:\d+: this is .* last .*sample/);
  },
  { address: setting.follower },
);
