// An administrator loses the role while pages are open, on one broker and on a replicated group.

import { follow, see, setting, step, visit } from "./step.js";
import { lose, withRoles } from "./withdrawn.js";

const leaver = { username: "leaver", password: "goodbye1" };

step(
  "a subscription's page drops its messages when the role is withdrawn",
  async (page) => {
    await visit(page, "subscription", { clientId: "archivist", name: "archive" });
    await see(page, "celsius");
    await withRoles(setting.users, "leaver", "hopwire-monitor");
    await lose(page, "celsius");
    await withRoles(setting.users, "leaver", "admin");
    await see(page, "celsius");
  },
  { user: leaver, failures: /403/ },
);

step(
  "on a slave, a message's page drops its buttons and then its body",
  async (page) => {
    await visit(page, "queue", { name: "queue://parcels" });
    await follow(page, /^ID:/);
    await see(page, "Headers", /^Move$/);
    await withRoles(setting.users, "leaver", "user");
    await lose(page, "Move");
    await see(page, "read-only", "12345678901234567890");
    await withRoles(setting.users, "leaver", "hopwire-monitor");
    await see(page.getByRole("alert"), "may see no message");
    await lose(page, "12345678901234567890");
  },
  { user: leaver, address: setting.follower, failures: /403/ },
);
