// What a dialog says about the result of moving, copying, retrying or deleting messages.

import type { Applied } from "../api/schema";
import { count, plural } from "../format";

export type Verb = "move" | "copy" | "retry" | "delete";

export interface Words {
  label: string;
  done: string;
  effect: string;
  /** gone says what may have happened to a message that was counted, and was not found later. */
  gone: string;
}

const taken = "Consumers or bridges have taken them, or they have expired";

export const verbs: Record<Verb, Words> = {
  move: {
    label: "Move",
    done: "Moved",
    effect: "Each message is moved atomically.",
    gone: `${taken}, or a step that was not answered has moved them.`,
  },
  copy: {
    label: "Copy",
    done: "Copied",
    effect: "The originals stay in this queue.",
    gone: `${taken}.`,
  },
  retry: {
    label: "Retry",
    done: "Retried",
    effect: "Each goes back to its queue or durable subscription.",
    gone: `${taken}, or a step that was not answered has retried them.`,
  },
  delete: { label: "Delete", done: "Deleted", effect: "This cannot be undone.", gone: `${taken}.` },
};

/** replay is a copy of consumed messages. */
export const replay: Words = {
  label: "Replay",
  done: "Replayed",
  effect: "They arrive as new messages.",
  gone: "The queue no longer keeps them.",
};

/** remarksOn says which selected messages have been left out, and which may be repeats. */
export function remarksOn(result: Applied, words: Words): string {
  const left = Object.entries({
    "in flight to a consumer": result.inFlight,
    "in a transaction": result.transacted,
    "in doubt at a peer": result.inDoubt,
    "without an original queue or subscription that takes them from you": result.notRetried,
    "that no selector at the target matches": result.rejected,
    "whose body cannot be searched": result.unreadable,
  }).flatMap(([why, n]) => (n ? [`${count(n)} ${why}`] : []));
  const { repeated, gone } = result;
  return [
    repeated ? ` Possible repeats, with the redelivered flag: ${count(repeated)}.` : "",
    left.length > 0 ? ` Left in the queue: ${left.join(", ")}.` : "",
    gone ? ` No longer there: ${plural(gone, "message")}. ${words.gone}` : "",
  ].join("");
}

export const describeResult = (result: Applied, words: Words) =>
  `${words.done} ${plural(result.done, "message")}.${remarksOn(result, words)}`;
