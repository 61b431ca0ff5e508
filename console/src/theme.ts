// The colour theme follows the system until the user chooses the other one.

import { computed, effect, signal } from "@preact/signals";
import { load, save } from "./storage";

const systemDark = matchMedia("(prefers-color-scheme: dark)");
const system = signal(systemDark.matches ? "dark" : "light");
systemDark.addEventListener("change", (event) => (system.value = event.matches ? "dark" : "light"));

const chosen = signal(load("theme"));

export const theme = computed(() => chosen.value || system.value);
effect(() => void (document.documentElement.dataset.theme = theme.value));

export function toggleTheme() {
  const next = theme.value === "dark" ? "light" : "dark";
  chosen.value = next === system.value ? "" : next;
  save("theme", chosen.value);
}
