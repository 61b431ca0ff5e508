// Polling for the data of one page.

import { signal } from "@preact/signals";
import { createContext } from "preact";
import { useContext, useEffect, useRef, useState } from "preact/hooks";
import {
  type Answer,
  type ApiError,
  asApiError,
  get,
  type Query,
  type QueryParams,
} from "./client";
import { network, visible } from "./live";

/** Result has neither field while the first request is under way. */
export interface Result<Data> {
  data?: Data;
  error?: ApiError;
}

/** AskedBroker is the broker to which the queries below it go. "" is the opened broker. */
export const AskedBroker = createContext("");

export const useAskedBroker = () => useContext(AskedBroker);

/** generation counts the calls of refresh. */
export const generation = signal(0);

/** refresh repeats the queries of the current page now. */
export function refresh() {
  generation.value++;
}

/**
 * everySurvey is the pause after a query that asks every broker of the network. Its cost grows with
 * their number, so the pause does too.
 */
export function everySurvey(answer: { brokers: { length: number }; unanswered: object[] }): number {
  // The answer about a destination leaves out the brokers that do not have it.
  const answered = answer.brokers.length + answer.unanswered.length;
  return Math.max(2000, 10 * answered, 10 * (network.peek()?.brokers.length ?? 0));
}

/**
 * useQuery repeats a GET while its component is mounted and the tab is visible. The next request
 * starts everyMs after the last answer, so a slow broker gets fewer; with 0 there is only one.
 * When the parameters change, the old data stay until the new arrive, so that a table does not
 * flicker while the user types. With null parameters there is no request. The request goes to
 * the AskedBroker, unless the caller names a broker.
 */
export function useQuery<P extends Query>(
  path: P,
  params: QueryParams<P> | null,
  everyMs: number | ((answer: Answer<P>) => number) = 2000,
  named?: string,
): Result<Answer<P>> {
  const inherited = useAskedBroker();
  const broker = named ?? (path.startsWith("all/") ? "" : inherited);
  const [result, setResult] = useState<Result<Answer<P>>>({});
  // Unlike the object, its text is the same in every rendering.
  const query = JSON.stringify(params);
  const active = visible.value && params !== null;
  const round = generation.value;
  // A caller may pass a new function in each rendering, which must not repeat the request.
  const pauseAfter = useRef(everyMs);
  pauseAfter.current = everyMs;
  const fixedMs = typeof everyMs === "number" ? everyMs : undefined;

  useEffect(() => {
    if (!active) return undefined;
    const stopped = new AbortController();
    let timer: number | undefined;
    async function poll() {
      let pauseMs = fixedMs ?? 2000;
      try {
        const data = await get(path, JSON.parse(query), stopped.signal, broker);
        setResult({ data });
        if (typeof pauseAfter.current !== "number") pauseMs = pauseAfter.current(data);
      } catch (cause) {
        if (stopped.signal.aborted) return;
        const error = asApiError(cause);
        // During an outage the last data are more useful than none.
        setResult((old) => (error.status === 0 ? { ...old, error } : { error }));
        if ([400, 401, 422].includes(error.status)) return;
      }
      if (pauseMs && !stopped.signal.aborted) timer = window.setTimeout(poll, pauseMs);
    }
    void poll();
    return () => {
      stopped.abort();
      clearTimeout(timer);
    };
  }, [path, query, broker, fixedMs, active, round]);

  return result;
}
