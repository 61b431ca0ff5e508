// A move, a copy or a retry in steps. The page holds each broker's position, so the action can be
// continued after a stop, a lost connection or a restart of a broker.

import { allBrokers, apply, type ApplyRequest, asApiError } from "./client";
import { gapsOf } from "./coverage";
import type { Applied } from "./schema";

/** Part is the action on one queue. */
export interface Part {
  request: ApplyRequest;
  /** broker is allBrokers, another broker's name, or "" for the opened broker. */
  broker: string;
}

/** A stop waits this long for the running step, which would otherwise have to be repeated. */
const lastStepMs = 3000;

export const noneApplied: Applied = {
  total: 0,
  examined: 0,
  done: 0,
  inFlight: 0,
  transacted: 0,
  inDoubt: 0,
  notRetried: 0,
};

export const addApplied = (x: Applied, y: Applied): Applied => ({
  total: x.total + y.total,
  examined: x.examined + y.examined,
  done: x.done + y.done,
  inFlight: x.inFlight + y.inFlight,
  transacted: x.transacted + y.transacted,
  inDoubt: x.inDoubt + y.inDoubt,
  notRetried: x.notRetried + y.notRetried,
  rejected: (x.rejected ?? 0) + (y.rejected ?? 0),
  unreadable: (x.unreadable ?? 0) + (y.unreadable ?? 0),
  gone: (x.gone ?? 0) + (y.gone ?? 0),
  repeated: (x.repeated ?? 0) + (y.repeated ?? 0),
});

const positionsOf = ({ position, positions }: { position?: string; positions?: string[] }) =>
  positions ?? (position ? [position] : []);

function sleep(ms: number, signal: AbortSignal): Promise<void> {
  const over = AbortSignal.any([signal, AbortSignal.timeout(Math.ceil(ms))]);
  return new Promise((resolve) => {
    if (over.aborted) resolve();
    over.addEventListener("abort", () => resolve());
  });
}

export class Steps {
  /** sum has the results of all answered requests, which are durable. */
  sum = noneApplied;
  /** total counts the messages that the action is for. */
  total = 0;
  /** gaps says which messages could not be counted. The action leaves them out. */
  readonly gaps = new Set<string>();
  /** failures says why brokers have dropped out of the latest run. */
  readonly failures = new Set<string>();
  /** isUnanswered means that a step may have done more than sum says. */
  isUnanswered = false;

  readonly #parts: (Part & { positions: string[] })[] = [];

  get isFinished(): boolean {
    return this.#parts.every(({ positions }) => positions.length === 0);
  }

  /** begin counts the messages of a part, and changes nothing. */
  async begin(part: Part, progress: (sofar: Applied) => void, signal: AbortSignal) {
    const counted = await apply({ ...part.request, begin: true }, part.broker, progress, signal);
    this.sum = addApplied(this.sum, counted);
    this.total += counted.remaining ?? 0;
    for (const gap of gapsOf(counted)) this.gaps.add(gap);
    // The positions have the cutoffs, in a form that outlasts a restart.
    const request = { ...part.request, cutoff: undefined, cutoffs: undefined };
    this.#parts.push({ ...part, request, positions: positionsOf(counted) });
  }

  /** run requests steps until it is stopped, or until no broker that answers has another. */
  async run(progress: (done: number) => void, stop: AbortSignal) {
    this.failures.clear();
    this.isUnanswered = false;
    const cut = new AbortController();
    stop.addEventListener("abort", () => setTimeout(() => cut.abort(), lastStepMs));
    for (const part of this.#parts) {
      const interrupted: string[] = [];
      while (part.positions.length > 0 && !stop.aborted) {
        const { done, next, failed } = await this.#step(part, progress, cut.signal);
        part.positions = next;
        interrupted.push(...failed);
        progress(this.sum.done);
        const { rate } = part.request;
        if (rate && done > 0 && !this.isFinished) await sleep(1000 / rate, stop);
      }
      part.positions.push(...interrupted);
    }
  }

  /** #step returns the positions of the next steps, and those of the brokers that have failed. */
  async #step(
    { request, broker, positions }: Part & { positions: string[] },
    progress: (done: number) => void,
    signal: AbortSignal,
  ) {
    const at = broker === allBrokers ? { positions } : { position: positions[0] };
    let latest = noneApplied;
    const report = (sofar: Applied) => progress(this.sum.done + (latest = sofar).done);
    try {
      const result = await apply({ ...request, ...at }, broker, report, signal);
      const failed = result.interrupted ?? [];
      this.sum = addApplied(this.sum, result);
      for (const gap of gapsOf(result)) this.failures.add(gap);
      this.isUnanswered ||= failed.some((position) => positions.includes(position));
      return { done: result.done, next: positionsOf(result), failed };
    } catch (cause) {
      if (!signal.aborted) this.failures.add(asApiError(cause).message);
      // A broker that ends a step itself says how far the step has got.
      if (latest.position) this.sum = addApplied(this.sum, latest);
      else this.isUnanswered = true;
      return { done: 0, next: [], failed: latest.position ? [latest.position] : positions };
    }
  }
}
