// Typed requests to the broker's JSON API.

import { signal as state } from "@preact/signals";
import type { Coverage } from "./coverage";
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

/**
 * apiUrl resolves a path against the page's, leaving out any password in the page's address. With a
 * broker's name, the opened broker passes the request on to that broker.
 */
export function apiUrl(path: string, params: object = {}, broker = ""): string {
  const at = broker && `at/${encodeURIComponent(broker)}/`;
  const base = location.origin + location.pathname;
  return new URL(`api/v1/${at}${path}${queryString(params)}`, base).href;
}

/** loginRefused is set when the opened broker has refused the login, until the page is reloaded. */
export const loginRefused = state(false);
const invalidLogin = "The login is no longer valid. Reload the page to log in again.";

/** refusedAt has the HTTP addresses of the other brokers that have refused the login. */
const refusedAt = new Set<string>();
/** maxRefusals keeps the header with those addresses below the limits of common proxies. */
const maxRefusals = 100;

/** noteRefusal remembers the address in the reason why another broker could not be asked. */
function noteRefusal(why: string) {
  const address = /(https?:[!-~]+) refuses the login: /.exec(why)?.[1];
  if (address && refusedAt.size < maxRefusals) refusedAt.add(address);
}

/** request never repeats a refused login, because each attempt is a warning in a broker's log. */
async function request(url: string, init: RequestInit): Promise<Response> {
  const { pathname, searchParams } = new URL(url);
  const at = pathname.includes("/api/v1/at/");
  if (loginRefused.peek()) throw new ApiError(invalidLogin, 401);
  const headers = new Headers(init.headers);
  if (refusedAt.size) headers.set("Hopwire-Refused", [...refusedAt].join(" "));
  const response = await fetch(url, { ...init, headers }).catch(() => {
    const doubt = init.method === "POST" ? " It may still have received the request." : "";
    throw new ApiError(`The broker does not answer.${doubt}`, 0);
  });
  if (response.ok) return response;
  // A request with the parameter login has only offered a login, which the user has declined.
  if (response.status === 401 && !at && !searchParams.has("login")) {
    loginRefused.value = true;
    throw new ApiError(invalidLogin, 401);
  }
  // A proxy's error page is not a problem document.
  const problem: { detail?: string } = await response.json().catch(() => ({}));
  const { detail = `The answer was HTTP ${response.status}.` } = problem;
  if (at) noteRefusal(detail);
  throw new ApiError(detail, response.status);
}

export async function readText(url: string): Promise<string> {
  return (await request(url, {})).text();
}

export async function get<P extends Query>(
  path: P,
  params: QueryParams<P>,
  signal: AbortSignal,
  broker = "",
): Promise<Answer<P>> {
  const response = await request(apiUrl(path, params, broker), { signal });
  const answer: Answer<P> & Partial<Coverage> = await response.json();
  if (path.startsWith("all/")) for (const { why } of answer.unanswered ?? []) noteRefusal(why);
  return answer;
}

function postJson(url: string, body: object, accept: string, signal?: AbortSignal) {
  const headers = { "Content-Type": "application/json", Accept: accept };
  return request(url, { method: "POST", headers, body: JSON.stringify(body), signal });
}

export async function post<P extends keyof T.Changes>(
  path: P,
  body: T.Changes[P]["request"],
  broker = "",
  signal?: AbortSignal,
): Promise<T.Changes[P]["response"]> {
  return (await postJson(apiUrl(path, {}, broker), body, "application/json", signal)).json();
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
  // A broken connection ends the events like a closed one, and the caller misses the last event.
  const read = () => reader?.read().catch(() => undefined);
  for (let chunk = await read(); chunk && !chunk.done; chunk = await read()) {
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
  throw new ApiError(`The connection ended early. ${lost}`.trim(), 0);
}

/** allBrokers stands for the whole network where a broker's name is expected. */
export const allBrokers = "*";

/** messagesUrl is apiUrl for a path that also exists for allBrokers. */
export function messagesUrl(
  path: `messages/${"apply" | "search" | "export"}`,
  params: object,
  broker: string,
): string {
  return broker === allBrokers ? apiUrl(`all/${path}`, params) : apiUrl(path, params, broker);
}

/** ApplyRequest has maxSequence and cutoff for one broker, or their plurals for all. */
export type ApplyRequest = T.MessageRequest &
  Pick<T.Changes["all/messages/apply"]["request"], "maxSequences" | "cutoffs" | "positions">;

/** Outcome has the position of one broker's next step, or the positions of all brokers. */
type Outcome = T.Applied & Coverage & { positions?: string[]; interrupted?: string[] };

/** apply deletes, moves, copies or retries messages. Aborting the signal stops it. */
export async function apply(
  body: ApplyRequest,
  broker: string,
  progress: (sofar: T.Applied) => void,
  signal: AbortSignal,
): Promise<Outcome> {
  const url = messagesUrl("messages/apply", {}, broker);
  const response = await postJson(url, body, "text/event-stream", signal);
  const isInSteps = body.begin || body.position || body.positions;
  return follow(response, progress, isInSteps ? "" : "Some messages may have been processed.");
}

/** Found is the result of a search of one broker, or of all. */
export interface Found extends Omit<T.SearchResult, "items" | "maxSequence">, Coverage {
  items: (T.Match & { broker?: string; deadLetterQueue?: string })[];
  maxSequence?: number;
  maxSequences?: string[];
  cutoffs?: string[];
  brokers?: { broker: string; total: number; matched: number }[];
}

/** SearchParams may have anywhere only for allBrokers. */
export type SearchParams = QueryParams<"messages/search"> &
  Pick<QueryParams<"all/messages/search">, "anywhere">;

/** search reads a whole queue. Aborting the signal stops it. */
export async function search(
  params: SearchParams,
  broker: string,
  progress: (sofar: Found) => void,
  signal: AbortSignal,
): Promise<Found> {
  const init = { headers: { Accept: "text/event-stream" }, signal };
  const response = await request(messagesUrl("messages/search", params, broker), init);
  return follow(response, progress, "Search again.");
}

/** watch reports a destination's new messages until the broker or the signal ends the stream. */
export async function watch(
  params: { destination: string; bodyBytes: number },
  broker: string,
  show: (traffic: T.Traffic) => void,
  signal: AbortSignal,
): Promise<void> {
  const response = await request(apiUrl("messages/watch", params, broker), { signal });
  await follow(response, show, "Messages are missed until it is back.", "traffic");
}
