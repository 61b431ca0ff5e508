// Administrators lose their role while pages are open, on one broker and on a replicated group. A
// broker remembers a login for ten seconds, so all of them lose it at once.

import { browser, follow, see, setting, step, visit } from "./step.js";
import { lose, withRoles } from "./withdrawn.js";

const leaver = { username: "leaver", password: "goodbye1" };

step(
  "pages drop their messages and their buttons when the role is withdrawn",
  async (page) => {
    const other = await browser.newPage({ httpCredentials: leaver });
    other.setDefaultTimeout(60_000);
    await other.goto(`${setting.console}#/subscription?clientId=archivist&name=archive`);
    await see(other, "celsius");
    await visit(page, "queue", { name: "queue://parcels" });
    await follow(page, /^ID:/);
    await see(page, "Headers", /^Move$/, "12345678901234567890");

    await withRoles(setting.users, "leaver", "hopwire-monitor");
    await see(page.getByRole("alert"), "may see no message");
    await see(page, "read-only");
    await lose(page, "12345678901234567890");
    await lose(page, "Move");
    await lose(other, "celsius");
    await other.close();
  },
  { user: leaver, address: setting.follower, failures: /403/ },
);
