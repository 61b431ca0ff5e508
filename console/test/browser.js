// Starts Chromium for the tests and the screenshots.

import { execFileSync } from "node:child_process";
import { chromium } from "playwright-core";

export const desktop = { width: 1280, height: 800 };
export const laptop = { width: 1366, height: 768 };
export const phone = { width: 375, height: 760 };

/** launch starts $CHROMIUM, or else the chromium on the PATH. */
export function launch() {
  const found = () => execFileSync("sh", ["-c", "command -v chromium"], { encoding: "utf8" });
  return chromium.launch({
    executablePath: process.env.CHROMIUM || found().trim(),
    timeout: 120_000,
    args: [
      "--disable-gpu",
      "--disable-quic",
      "--no-first-run",
      "--disable-background-networking",
      "--disable-component-update",
      "--disable-sync",
    ],
  });
}
