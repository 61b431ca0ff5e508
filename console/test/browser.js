// Starts Chromium for the tests and the screenshots.

import { execFileSync } from "node:child_process";
import { chromium } from "playwright-core";

export const desktop = { width: 1280, height: 800 };
export const laptop = { width: 1366, height: 768 };
export const phone = { width: 375, height: 760 };

/**
 * launch starts $CHROMIUM, or else a Chromium on the PATH. It prefers the headless shell, which
 * takes half the CPU time of the whole browser.
 */
export function launch() {
  const search = "command -v chromium-headless-shell || command -v chromium";
  const found = () => execFileSync("sh", ["-c", search], { encoding: "utf8" });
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
