// What the operator may do. The broker enforces it, and the console only leaves out the rest.

import { computed } from "@preact/signals";
import { isDeadLetterQueue } from "../format";
import { mayChange, session } from "./live";
import type { DestinationDetail, Uses } from "./schema";

/** mayAct means that the operator may change at least some destinations. */
export const mayAct = computed(() => mayChange.value || !!session.value?.operator);

/** usesOf goes by the operator's role if no destination says what the operator may do. */
export const usesOf = (destination?: Pick<DestinationDetail, "may">): Uses =>
  destination?.may ?? { read: true, send: mayChange.value, manage: mayChange.value };

/** mayHaveOthers reports whether a queue's figures can count dead letters of other teams. */
export const mayHaveOthers = (queue: Pick<DestinationDetail, "name" | "getsDeadLetters">) =>
  !!session.value?.limited && (!!queue.getsDeadLetters || isDeadLetterQueue(queue.name));
