// What an open page does when its user loses permissions.

import assert from "node:assert/strict";
import { readFile, writeFile } from "node:fs/promises";

/**
 * withRoles changes a user's roles in a file of users.
 * @type {(file: string, user: string, roles: string) => Promise<void>}
 */
export async function withRoles(file, user, roles) {
  const line = new RegExp(`^(${user}: [^,]*),.*$`, "m");
  const text = await readFile(file, "utf8");
  assert.match(text, line);
  await writeFile(file, text.replace(line, `$1, ${roles}`));
}

/**
 * lose waits until a page no longer has a text.
 * @type {(page: import("./step.js").Page, text: string) => Promise<void>}
 */
export const lose = (page, text) => page.getByText(text).first().waitFor({ state: "detached" });
