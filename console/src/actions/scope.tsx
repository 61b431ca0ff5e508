// Which messages an action applies to. A scope has the cutoff of the answer that has counted them,
// so the action spares the messages and the brokers that the operator has not seen.

import { allBrokers, type ApplyRequest, type Found } from "../api/client";
import { type Coverage, listOfNames } from "../api/coverage";
import type { Destination, Placed } from "../api/lists";
import { mayHaveOthers } from "../api/permissions";
import type { Match } from "../api/schema";
import { Notice } from "../ui/basics";
import { describeOrigin } from "../format";
import { onBrokers, remote } from "../view";

/** Conditions select the messages of a queue that meet all of them. */
export type Conditions = Omit<ApplyRequest, "action" | "to" | "limit" | "rate" | "dryRun">;

export interface Scope {
  conditions: Conditions;
  /** broker is allBrokers, another broker's name, or "" for the opened broker. */
  broker: string;
  count: number;
  /** isWholeQueue means that the cutoff is the only condition. */
  isWholeQueue?: boolean;
  /** hasOthers means that count may include dead letters that the operator cannot act on. */
  hasOthers?: boolean;
  /** typed has the two parts of the conditions' selector, as the operator has entered them. */
  typed?: { selector?: string; period: string };
  /** anywhere adds the dead letters and the consumed messages. Such a scope can only be exported. */
  anywhere?: true;
  /** about describes a group of dead letters, or what else the dialog must say about the messages. */
  about?: string;
  /** With allBrokers, reached names the brokers that are counted, and missed the others. */
  reached?: string[];
  missed?: string[];
}

const missedBy = ({ unanswered = [] }: Coverage) => unanswered.map(({ broker }) => broker);

/** Counted is an answer about a queue on one broker, or on all. */
export interface Counted extends Coverage {
  cutoff?: string;
  cutoffs?: string[];
  brokers?: { broker: string; total: number; matched?: number }[];
}

/** countedScope leaves out the brokers that have none of the messages. */
export function countedScope(conditions: Conditions, broker: string, count: number, of: Counted) {
  const { cutoff, brokers = [] } = of;
  const reached = brokers.filter((x) => (x.matched ?? x.total) > 0).map((x) => x.broker);
  const cutoffs = of.cutoffs?.filter((x) => reached.includes(x.slice(x.indexOf(":") + 1)));
  const own = broker === allBrokers ? { cutoffs: cutoffs ?? [] } : { cutoff };
  return { conditions: { ...conditions, ...own }, broker, count, reached, missed: missedBy(of) };
}

/** searchScope also has the last sequences, which are all that a broker of 0.9.0 knows. */
export function searchScope(conditions: Conditions, broker: string, found: Found): Scope {
  const { maxSequence, maxSequences, matched } = found;
  return countedScope({ ...conditions, maxSequence, maxSequences }, broker, matched, found);
}

/** cutoffsOf returns those of a destination whose figures are the sums of several brokers. */
export const cutoffsOf = ({ parts = [] }: Destination) =>
  parts.map(({ cutoff = "", broker }) => `${cutoff}:${broker}`);

export function queueScope(queue: Destination, broker: string, coverage: Coverage = {}): Scope {
  const { name, size, cutoff, parts = [] } = queue;
  const brokers = parts.map((part) => ({ broker: part.broker, total: part.size }));
  const counted = { unanswered: coverage.unanswered, cutoff, cutoffs: cutoffsOf(queue), brokers };
  const scope = countedScope({ queue: name }, broker, size, counted);
  return { ...scope, isWholeQueue: true, hasOthers: mayHaveOthers(queue) };
}

/** rowsScope names each message by its entry, because several messages can have one id. */
export function rowsScope(
  source: Pick<Conditions, "queue" | "consumed">,
  broker: string,
  rows: Placed<Pick<Match, "id" | "entry" | "origin">>[],
): Scope {
  const ids = [...new Set(rows.map(({ id }) => id))];
  const reached = [...new Set(rows.flatMap((row) => row.broker ?? []))];
  const origins = [
    ...new Set(rows.flatMap(({ origin }) => (origin ? describeOrigin(origin) : []))),
  ];
  const about = origins.length > 0 ? `Failed in ${listOfNames(origins)}.` : undefined;
  if (reached.length > 1) {
    const entries = rows.map((row) => `${row.entry ?? ""}:${row.broker}`);
    return { conditions: { ...source, ids, entries }, broker, count: rows.length, reached, about };
  }
  const entries = rows.flatMap(({ entry }) => entry ?? []);
  return {
    conditions: { ...source, ids, entries: entries.length > 0 ? entries : undefined },
    broker: reached.length > 0 ? remote(reached[0]) : broker,
    count: rows.length,
    about,
  };
}

type Reach = Pick<Scope, "broker" | "reached" | "missed">;

/** onReached ends a question with the names of the brokers that the action reaches. */
export const onReached = ({ broker, reached = [] }: Reach) =>
  broker === allBrokers && reached.length > 0 ? ` on ${listOfNames(reached)}` : onBrokers(broker);

/** Missed says that a count lacks some brokers, and that the action leaves them alone. */
export function Missed({ of: { missed = [] } }: { of: Reach }) {
  if (missed.length === 0) return null;
  return (
    <Notice tone="warn">
      There is no answer from {listOfNames(missed)}, so the network has at least this many. Messages
      there are not counted, and stay where they are.
    </Notice>
  );
}
