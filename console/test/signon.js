// Signs in to the console at the first argument through Keycloak, as the user and with the password
// of the next two, and prints what it sees.

import { launch } from "./browser.js";

const [url = "", user = "", password = ""] = process.argv.slice(2);
const browser = await launch();
try {
  const context = await browser.newContext({ ignoreHTTPSErrors: true });
  const page = await context.newPage();
  page.setDefaultTimeout(120_000);
  const signOut = page.getByRole("button", { name: "Sign out" });

  await page.goto(url);
  const asked = new URL(page.url()).searchParams;
  console.log(
    "asks with",
    ["code_challenge", "nonce", "state"].filter((name) => asked.get(name)).join(),
  );
  await page.locator("#username").fill(user);
  await page.locator("#password").fill(password);
  await page.locator("#kc-login").click();
  await signOut.waitFor();
  const session = await page.evaluate(async () => (await fetch("api/v1/session")).json());
  console.log(session.user, session.readOnly ? "reads" : "administers");
  console.log(`scripts see the cookies "${await page.evaluate(() => document.cookie)}"`);

  // Without the broker's session, the page signs in again by itself.
  await page.waitForLoadState();
  const returned = Promise.all([
    page.waitForResponse((response) => response.url().includes("/sso/callback")),
    page.waitForEvent("load"), // until then, the button is that of the old page
  ]);
  await context.clearCookies({ name: /^hopwire-session/ });
  await page.getByRole("navigation").getByRole("link").nth(1).click(); // leaves the map's stream
  await returned;
  await signOut.click();
  await page.waitForURL("**/sso/signed-out");
  await page.goto(url);
  await page.locator("#password").waitFor();
  console.log("signed out");
} finally {
  await browser.close();
}
