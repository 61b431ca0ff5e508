// The members of a replicated store.

import { see, setting, step, visit } from "./step.js";

step(
  "a member without a master shows whom it waits for",
  async (page) => {
    await visit(page, "queues");
    await see(page, /cannot be formed until/, "no master", "this broker", "unreachable");
  },
  { address: setting.member },
);

step(
  "a slave shows its master",
  async (page) => {
    await visit(page, "queues");
    await see(page, "parcels", "returns");
  },
  { address: setting.follower },
);
