// Noticing that the operator's permissions have changed, on any broker that a page reads from.

import { signal } from "@preact/signals";
import { useEffect } from "preact/hooks";
import { asApiError, get } from "./client";
import { session, visible } from "./live";

/** permissionChanges counts the changes. Each makes the page drop all that it has read. */
export const permissionChanges = signal(0);

/** stamps has the latest answer of each broker. */
const stamps = new Map<string, string>();

async function check(broker: string, limit: AbortSignal): Promise<void> {
  const stamp = await get("permissions", {}, limit, broker).then(
    (answer) => answer.stamp,
    (cause) => ([401, 403].includes(asApiError(cause).status) ? "refused" : undefined),
  );
  const before = stamps.get(broker);
  if (stamp === undefined || stamp === before) return;
  stamps.set(broker, stamp);
  if (before === undefined) return;
  permissionChanges.value++;
  // The role decides which buttons are shown. After a failure, the end of the outage reloads it.
  const user = await get("session", {}, AbortSignal.timeout(15_000)).catch(() => undefined);
  if (user) session.value = user;
}

/**
 * usePermissionCheck keeps asking some brokers whether the permissions have changed. The frame asks
 * the opened broker and the page's. A page with messages of all brokers must name those itself.
 */
export function usePermissionCheck(brokers: string[]) {
  const names = JSON.stringify([...new Set(brokers)].toSorted());
  const active = visible.value && brokers.length > 0;
  useEffect(() => {
    if (!active) return undefined;
    const asked: string[] = JSON.parse(names);
    const stopped = new AbortController();
    const timers: number[] = [];
    // Each broker has its own timer, so that one that hangs does not delay the others.
    async function poll(broker: string, i: number) {
      await check(broker, stopped.signal);
      if (stopped.signal.aborted) return;
      timers[i] = window.setTimeout(poll, Math.max(3000, 1000 * asked.length), broker, i);
    }
    asked.forEach((broker, i) => void poll(broker, i));
    return () => {
      stopped.abort();
      for (const timer of timers) clearTimeout(timer);
    };
  }, [names, active]);
}
