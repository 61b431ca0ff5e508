// A search of a whole queue, which reports its progress and can be stopped.

import { useEffect, useRef, useState } from "preact/hooks";
import { asApiError, type Found, search, type SearchParams } from "./client";
import { generation, type Result } from "./query";

/** Search has the result so far as its data. */
export interface Search extends Result<Found> {
  state: "running" | "stopped" | "done";
  stop: () => void;
}

type Outcome = Omit<Search, "stop">;

/** useSearch searches once, and again after each refresh. With null parameters it does not. */
export function useSearch(params: SearchParams | null, broker: string): Search {
  const query = JSON.stringify(params);
  const key = `${generation.value} ${broker} ${query}`;
  const [latest, setLatest] = useState<Outcome & { key: string }>();
  const running = useRef<AbortController | undefined>(undefined);

  useEffect(() => {
    if (query === "null") return undefined;
    const { signal } = (running.current = new AbortController());
    const report = (outcome: Outcome) => !signal.aborted && setLatest({ ...outcome, key });
    search(JSON.parse(query), broker, (data) => report({ state: "running", data }), signal).then(
      (data) => report({ state: "done", data }),
      (cause) => report({ state: "stopped", error: asApiError(cause) }),
    );
    return () => running.current?.abort();
  }, [key, query, broker]);

  // An action must never apply to the result of other parameters.
  const outcome: Outcome = latest?.key === key ? latest : { state: "running" };
  function stop() {
    running.current?.abort();
    setLatest({ ...outcome, state: "stopped", key });
  }
  return { ...outcome, stop };
}
