// How much of the network an answer covers. A partial result must never look complete.

import { count, plural, sentence } from "../format";
import type { Unanswered } from "./schema";

/** Coverage has the fields of every answer from all brokers. One broker's answer has none. */
export interface Coverage {
  complete?: boolean;
  unanswered?: Unanswered[];
  /** linked has the brokers of linked clusters, which a complete answer leaves out. */
  linked?: string[];
  /** crossed counts the messages that crossed a bridge meanwhile, and may have been missed. */
  crossed?: number;
}

export const isPartial = (of: Coverage | undefined) => of?.complete === false;

/** A text names at most this many brokers, and a result has at most this many sentences. */
const maxNamed = 6;

export function listOfNames(names: string[]): string {
  const more = names.length > maxNamed ? ` and ${count(names.length - maxNamed)} more` : "";
  return names.slice(0, maxNamed).join(", ") + more;
}

/** gapsOf returns a sentence for each reason why an answer is partial. */
export function gapsOf({ unanswered = [], crossed }: Coverage): string[] {
  const byReason = new Map<string, string[]>();
  for (const { broker, why } of unanswered) {
    byReason.set(why, [...(byReason.get(why) ?? []), broker]);
  }
  const gaps = [...byReason].map(([why, names]) =>
    sentence(`Without ${listOfNames(names)}: ${why}`),
  );
  if (gaps.length > maxNamed) {
    const others = [...byReason.values()].slice(maxNamed).flat();
    gaps.splice(maxNamed, Infinity, `Also without ${listOfNames(others)}.`);
  }
  if (crossed) {
    gaps.push(
      `${plural(crossed, "message")} crossed a bridge meanwhile, so some may have been missed or` +
        " counted twice. To prevent that, first pause the queue on all brokers.",
    );
  }
  return gaps;
}

/** PartlyDone is an action that some brokers have carried out, and others have not. */
export class PartlyDone extends Error {
  constructor(
    report: string,
    readonly gaps: string[],
  ) {
    super(report);
  }
}

/** Unfinished is an action that was stopped or has broken off, and that can be continued. */
export class Unfinished extends PartlyDone {}

/** reportOf returns the report of a complete action, and throws PartlyDone for any other. */
export function reportOf(result: Coverage, report: string): string {
  if (isPartial(result)) throw new PartlyDone(report, gapsOf(result));
  return report;
}
