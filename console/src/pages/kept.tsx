// How far back a queue's consumed messages go.

import type { Kept } from "../api/schema";
import { bytes, dateTime, exactDuration, plural } from "../format";

/** KeptNote says what a search of the consumed messages cannot have found. */
export function KeptNote({ of }: { of: Kept }) {
  const missing = of.omitted + of.evicted;
  return (
    <p class="footnote">
      Consumed persistent messages are kept for {exactDuration(of.periodMs)}.
      {of.messages > 0 &&
        ` They take ${bytes(of.bytes)}, and go back to ${dateTime(of.oldestAtMs)}.`}
      {missing > 0 &&
        ` For lack of space, ${plural(missing, "message")} could not be kept that long.`}
    </p>
  );
}
