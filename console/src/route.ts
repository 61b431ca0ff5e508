// Routes live in the URL's fragment, so every view can be bookmarked under any path prefix.

import { signal } from "@preact/signals";
import { queryString } from "./api/client";
import { isTopic } from "./format";

type Params = Record<string, string | number | boolean | undefined>;

function parse() {
  const [, page = "", query = ""] = /^#?\/?([^?]*)\??(.*)$/.exec(location.hash) ?? [];
  return { hash: location.hash, page, params: new URLSearchParams(query) };
}

export const route = signal(parse());
addEventListener("hashchange", () => (route.value = parse()));

export function param(name: string): string {
  return route.value.params.get(name) ?? "";
}

export function href(page: string, params: Params = {}): string {
  return `#/${page}${queryString(params)}`;
}

export function go(target: string) {
  location.hash = target;
}

/** setParams changes parameters of the current page without adding to the browser's history. */
export function setParams(changes: Params) {
  const { hash, page, params } = route.peek();
  // A link has been followed, and its hashchange is still to come. This change would undo it.
  if (hash !== location.hash) return;
  history.replaceState(null, "", href(page, { ...Object.fromEntries(params), ...changes }));
  route.value = parse();
}

/** destinationHref leads to one broker's part, or without `at` to the operator's chosen view. */
export function destinationHref(name: string, at?: string): string {
  return href(isTopic(name) ? "topic" : "queue", { name, at });
}
