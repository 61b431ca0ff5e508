// Preferences in localStorage. A browser may deny access, and then they last until the next load.

export function load(key: string): string {
  try {
    return localStorage.getItem("hopwire." + key) ?? "";
  } catch {
    return "";
  }
}

export function save(key: string, value: string) {
  try {
    localStorage.setItem("hopwire." + key, value);
  } catch {
    // See above.
  }
}
