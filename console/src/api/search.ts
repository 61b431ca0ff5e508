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

/** A search that follows its queue pauses this long after each result. */
const followMs = 2000;

/**
 * useSearch searches once, and again after each refresh. With null parameters it does not. After a
 * change of revision it searches again too, and shows the old result meanwhile. While the revision
 * is "", the result stays as it is.
 */
export function useSearch(params: SearchParams | null, broker: string, revision = ""): Search {
  const query = JSON.stringify(params);
  const key = `${generation.value} ${broker} ${query}`;
  const [latest, setLatest] = useState<Outcome & { key: string; searched: string }>();
  const [searched, setSearched] = useState(revision);
  const running = useRef<AbortController | undefined>(undefined);

  useEffect(() => {
    if (query === "null") return undefined;
    const { signal } = (running.current = new AbortController());
    const report = (outcome: Outcome) =>
      !signal.aborted &&
      setLatest((old) => {
        const keepsResult = outcome.state === "running" && old?.key === key && old.state === "done";
        return keepsResult ? old : { ...outcome, key, searched };
      });
    search(JSON.parse(query), broker, (data) => report({ state: "running", data }), signal).then(
      (data) => report({ state: "done", data }),
      (cause) => report({ state: "stopped", error: asApiError(cause) }),
    );
    return () => running.current?.abort();
  }, [key, query, broker, searched]);

  // The revision of a busy queue changes all the time, which must not keep the timer from ending.
  const newest = useRef(revision);
  newest.current = revision;
  const hasEnded = latest?.searched === searched && (latest.state === "done" || !!latest.error);
  const isOutdated = hasEnded && revision !== "" && revision !== searched;
  useEffect(() => {
    if (!isOutdated) return undefined;
    const timer = window.setTimeout(() => setSearched(newest.current), followMs);
    return () => clearTimeout(timer);
  }, [isOutdated]);

  // An action must never apply to the result of other parameters.
  const outcome: Outcome = latest?.key === key ? latest : { state: "running" };
  function stop() {
    running.current?.abort();
    setLatest({ ...outcome, state: "stopped", key, searched });
  }
  return { ...outcome, stop };
}
