// Typed requests to the broker's JSON API.

import type * as T from "./schema";

/** Page is one page of a list. */
export interface Page<Item> {
  total: number;
  items: Item[];
}

export type Query = keyof T.Queries;
export type QueryParams<P extends Query> = T.Queries[P]["request"];
export type Answer<P extends Query> = T.Queries[P]["response"];

/** ApiError is a failed request. Its status is 0 if the broker has not answered. */
export class ApiError extends Error {
  constructor(
    message: string,
    readonly status: number,
  ) {
    super(message);
  }
}

export function asApiError(cause: unknown): ApiError {
  if (cause instanceof ApiError) return cause;
  return new ApiError(cause instanceof Error ? cause.message : String(cause), 0);
}

/** queryString encodes the parameters that have a value, with a leading "?" if there are any. */
export function queryString(params: object): string {
  const query = new URLSearchParams();
  for (const [name, value] of Object.entries(params)) {
    if (value) query.set(name, String(value));
  }
  const text = query.toString();
  return text && "?" + text;
}

/** apiUrl resolves a path against the page's, leaving out any password in the page's address. */
export function apiUrl(path: string, params: object = {}): string {
  return new URL(`api/v1/${path}${queryString(params)}`, location.origin + location.pathname).href;
}

async function request(url: string, init: RequestInit): Promise<Response> {
  const response = await fetch(url, init).catch(() => {
    throw new ApiError("The broker does not answer.", 0);
  });
  if (response.ok) return response;
  // A proxy's error page is not a problem document.
  const problem: { detail?: string } = await response.json().catch(() => ({}));
  throw new ApiError(problem.detail ?? `The answer was HTTP ${response.status}.`, response.status);
}

export async function get<P extends Query>(
  path: P,
  params: QueryParams<P>,
  signal: AbortSignal,
): Promise<Answer<P>> {
  return (await request(apiUrl(path, params), { signal })).json();
}

function postJson(path: string, body: object, accept: string, signal?: AbortSignal) {
  const headers = { "Content-Type": "application/json", Accept: accept };
  return request(apiUrl(path), { method: "POST", headers, body: JSON.stringify(body), signal });
}

export async function post<P extends keyof T.Changes>(
  path: P,
  body: T.Changes[P]["request"],
  signal?: AbortSignal,
): Promise<T.Changes[P]["response"]> {
  return (await postJson(path, body, "application/json", signal)).json();
}

/** signOut ends a session of single sign-on, here and then at the identity provider. */
export async function signOut() {
  const url = new URL("sso/logout", location.origin + location.pathname).href;
  const answer: { next: string } = await (await request(url, { method: "POST" })).json();
  location.assign(answer.next);
}

/** serverEvents reads server-sent events from any response. EventSource cannot POST. */
async function* serverEvents(response: Response) {
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  for (let chunk = await reader?.read(); chunk && !chunk.done; chunk = await reader?.read()) {
    const blocks = (rest + chunk.value).split("\n\n");
    rest = blocks.pop() ?? "";
    for (const block of blocks) {
      const field = (name: string) => block.match(new RegExp(`(?:^|\n)${name}: ?([^\n]*)`))?.[1];
      yield { name: field("event"), data: field("data") ?? "" };
    }
  }
}

/** follow reports the progress of a long operation, and returns its result. */
async function follow<Sofar>(
  response: Response,
  progress: (sofar: Sofar) => void,
  lost: string,
  step = "progress",
) {
  for await (const { name, data } of serverEvents(response)) {
    if (name === "error") {
      const problem: { detail: string; status: number } = JSON.parse(data);
      throw new ApiError(problem.detail, problem.status);
    }
    if (name !== step && name !== "done") continue;
    const sofar: Sofar = JSON.parse(data);
    if (name === "done") return sofar;
    progress(sofar);
  }
  throw new ApiError(`The connection ended early. ${lost}`, 0);
}

/** apply deletes, moves, copies or retries messages. Aborting the signal stops it. */
export async function apply(
  body: T.MessageRequest,
  progress: (sofar: T.Applied) => void,
  signal: AbortSignal,
): Promise<T.Applied> {
  const response = await postJson("messages/apply", body, "text/event-stream", signal);
  return follow(response, progress, "Some messages may have been processed.");
}

/** search reads a whole queue. Aborting the signal stops it. */
export async function search(
  params: QueryParams<"messages/search">,
  progress: (sofar: T.SearchResult) => void,
  signal: AbortSignal,
): Promise<T.SearchResult> {
  const init = { headers: { Accept: "text/event-stream" }, signal };
  return follow(await request(apiUrl("messages/search", params), init), progress, "Search again.");
}

/** watch reports a destination's new messages until the broker or the signal ends the stream. */
export async function watch(
  params: { destination: string; bodyBytes: number },
  show: (traffic: T.Traffic) => void,
  signal: AbortSignal,
): Promise<void> {
  const response = await request(apiUrl("messages/watch", params), { signal });
  await follow(response, show, "Messages are missed until it is back.", "traffic");
}
