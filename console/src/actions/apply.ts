// Running a move, a copy, a retry or a deletion for a dialog.

import { apply, asApiError } from "../api/client";
import { gapsOf, PartlyDone, Unfinished } from "../api/coverage";
import type { Applied } from "../api/schema";
import { addApplied, noneApplied, type Part, Steps } from "../api/steps";
import { count, plural, respell, sentence, shortName } from "../format";
import type { Job } from "../ui/dialog";
import { describeResult, remarksOn, type Verb, type Words } from "./reports";
import type { Scope } from "./scope";

/** Application is the action of one dialog. It remembers how far it has got. */
export class Application {
  #steps?: Steps;

  constructor(
    readonly action: Verb,
    readonly words: Words,
    readonly scopes: Scope[],
    /** onChange is called at the end, if the action has changed anything. */
    readonly onChange?: () => void,
  ) {}

  #partsOf({ field }: Job): Part[] {
    const options = {
      to: respell(field("to")) || undefined,
      rate: Number(field("rate")) || undefined,
    };
    return this.scopes.map(({ conditions, broker }) => ({
      request: { action: this.action, ...conditions, ...options },
      broker,
    }));
  }

  /** #whyNone explains an action that has found none of its messages. */
  #whyNone([part]: Part[]): string {
    const { queue = "", to = "" } = part?.request ?? {};
    if (this.action === "move" && shortName(to) === shortName(queue)) {
      return " A move to the same queue takes only the messages that another broker has forwarded.";
    }
    return this.scopes.some((scope) => scope.hasOthers)
      ? " None of the messages that are in the queue now belongs to your destinations."
      : " The messages have left the queue.";
  }

  /** #conclude returns the report of a complete action that has changed something, or throws. */
  #conclude(sum: Applied, gaps: string[], parts: Part[]): string {
    if (sum.done > 0) this.onChange?.();
    if (gaps.length > 0) throw new PartlyDone(describeResult(sum, this.words), gaps);
    if (sum.done > 0) return describeResult(sum, this.words);
    const why = remarksOn(sum, this.words) || this.#whyNone(parts);
    throw new Error(`No message was ${this.words.done.toLowerCase()}.${why}`);
  }

  /** #applyWhole sends one request for each part. */
  async #applyWhole(job: Job, dryRun?: true) {
    let sum = noneApplied;
    const gaps = new Set<string>();
    job.progress(0, "Starting");
    for (const { request, broker } of this.#partsOf(job)) {
      const result = await apply({ ...request, dryRun }, broker, examining(job), job.signal);
      sum = addApplied(sum, result);
      for (const gap of gapsOf(result)) gaps.add(gap);
    }
    return { sum, gaps: [...gaps] };
  }

  dryRun = async (job: Job): Promise<string> => {
    const { sum, gaps } = await this.#applyWhole(job, true);
    const effect = `${plural(sum.done, "message")} would be ${this.words.done.toLowerCase()}.`;
    return [`Dry run: ${effect}${remarksOn(sum, this.words)}`, ...gaps].join(" ");
  };

  /** run throws Unfinished if a further call can continue the action. */
  run = async (job: Job): Promise<string> => {
    const isContinued = !!this.#steps;
    if (this.action !== "delete") this.#steps ??= await this.#begin(job);
    const steps = this.#steps;
    if (!steps) return this.#runWhole(job);
    const show = (done: number) =>
      job.progress(done / Math.max(steps.total, 1), `${count(done)} of ${count(steps.total)} done`);
    show(steps.sum.done);
    await steps.run(show, job.signal);
    if (!steps.isFinished) throw this.#unfinished(steps);
    this.#steps = undefined;
    const { gone = 0, inFlight, transacted, inDoubt } = steps.sum;
    const missed = gone + (isContinued ? inFlight + transacted + inDoubt : 0);
    const gaps = [...steps.gaps];
    if (missed > 0) {
      const done = this.words.done.toLowerCase();
      gaps.push(`Not known to be ${done}: ${count(missed)} of ${plural(steps.total, "message")}.`);
    }
    return this.#conclude(steps.sum, gaps, this.#partsOf(job));
  };

  /** #begin returns undefined if a broker of an earlier release cannot act in steps. */
  async #begin(job: Job): Promise<Steps | undefined> {
    const steps = new Steps();
    const parts = this.#partsOf(job);
    job.progress(0, "Counting");
    let failed = 0;
    for (const part of parts) {
      try {
        await steps.begin(part, examining(job), job.signal);
      } catch (cause) {
        const { message, status } = asApiError(cause);
        if (status === 422 && message.includes("unexpected property")) return undefined;
        if (status === 0)
          throw new Error("The broker does not answer. Nothing was changed.", { cause });
        if (++failed === parts.length) throw cause;
        steps.gaps.add(sentence(`Without ${shortName(part.request.queue)}: ${message}`));
      }
    }
    return steps;
  }

  async #runWhole(job: Job): Promise<string> {
    const { sum, gaps } = await this.#applyWhole(job).catch((cause: unknown) => {
      if (this.action !== "copy") throw cause; // a second attempt takes only what is left
      throw new PartlyDone(`Some messages may have been ${this.words.done.toLowerCase()}.`, [
        job.signal.aborted ? "It was stopped." : sentence(asApiError(cause).message),
        "It cannot be continued, because a broker has an earlier release.",
      ]);
    });
    return this.#conclude(sum, gaps, this.#partsOf(job));
  }

  #unfinished({ sum, total, failures, isUnanswered }: Steps): Unfinished {
    const report = `${this.words.done} ${isUnanswered ? "at least " : ""}${count(sum.done)} of ${plural(total, "message")}.`;
    const notes = failures.size > 0 ? [...failures].map(sentence) : ["It was stopped."];
    if (isUnanswered && this.action === "copy") {
      notes.push("Continue repeats the last step. Possible repeats get the redelivered flag.");
    }
    notes.push("Only this dialog can continue the action, so keep it open until then.");
    return new Unfinished(report + remarksOn(sum, this.words), notes);
  }
}

const examining = (job: Job) => (sofar: Applied) =>
  job.progress(
    sofar.examined / Math.max(sofar.total, 1),
    `${count(sofar.examined)} of ${count(sofar.total)} examined`,
  );
