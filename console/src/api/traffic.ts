// The messages that pass a destination while its page is open.

import { useEffect, useState } from "preact/hooks";
import { type ApiError, asApiError, watch } from "./client";
import { visible } from "./live";
import { useAskedBroker } from "./query";
import type { Message, Traffic } from "./schema";

export const trafficBodyBytes = 4096;
const kept = 50;
const retryMs = 2000;

export interface Watched {
  /** latest has the newest message first. Ids can repeat, so each has a number. */
  latest: { number: number; message: Message }[];
  seen: number;
  skipped: number;
  connected: boolean;
  error?: ApiError;
}

function add(old: Watched, { items, skipped }: Traffic): Watched {
  const arrived = items.map((message, i) => ({ number: old.seen + i, message })).toReversed();
  return {
    latest: [...arrived, ...old.latest].slice(0, kept),
    seen: old.seen + items.length,
    skipped: old.skipped + skipped,
    connected: true,
  };
}

/** useTraffic watches a destination while `on` is set and the tab is visible. */
export function useTraffic(destination: string, on: boolean): Watched {
  const [watched, set] = useState<Watched>({ latest: [], seen: 0, skipped: 0, connected: false });
  const broker = useAskedBroker();
  const active = on && visible.value;

  useEffect(() => {
    if (!active) return undefined;
    const stopped = new AbortController();
    let timer: number | undefined;
    async function follow() {
      let pauseMs = 0;
      try {
        const params = { destination, bodyBytes: trafficBodyBytes };
        await watch(params, broker, (traffic) => set((old) => add(old, traffic)), stopped.signal);
      } catch (cause) {
        if (stopped.signal.aborted) return;
        set((old) => ({ ...old, connected: false, error: asApiError(cause) }));
        pauseMs = retryMs;
      }
      if (!stopped.signal.aborted) timer = window.setTimeout(follow, pauseMs);
    }
    void follow();
    return () => {
      stopped.abort();
      clearTimeout(timer);
      set((old) => ({ ...old, connected: false }));
    };
  }, [destination, broker, active]);

  return watched;
}
