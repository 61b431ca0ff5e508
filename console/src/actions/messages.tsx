// The dialogs that move, copy, retry and delete messages.

import { apply, asApiError, messagesUrl } from "../api/client";
import { type Coverage, gapsOf, isPartial, PartlyDone, reportOf } from "../api/coverage";
import { usesOf } from "../api/permissions";
import { useQuery } from "../api/query";
import type { Applied } from "../api/schema";
import { count, plural, shortName } from "../format";
import { Button, Name } from "../ui/basics";
import { ask, Field, type Job, NumberField } from "../ui/dialog";
import { Missed, onReached, type Scope } from "./scope";

const verbs = {
  move: { label: "Move", done: "Moved", effect: "Each message is moved atomically." },
  copy: { label: "Copy", done: "Copied", effect: "The originals stay in this queue." },
  retry: {
    label: "Retry",
    done: "Retried",
    effect: "Each goes back to its queue or durable subscription.",
  },
  delete: { label: "Delete", done: "Deleted", effect: "This cannot be undone." },
};

/** replay is a copy of consumed messages. */
const replay = { label: "Replay", done: "Replayed", effect: "They arrive as new messages." };

type Verb = keyof typeof verbs;

function describe({ count: n, isWholeQueue, hasOthers, conditions }: Scope): string {
  const messages = plural(n, conditions.consumed ? "consumed message" : "message");
  if (hasOthers) return `your own among ${messages}`;
  return isWholeQueue && n > 1 ? `all ${messages}` : messages;
}

/** skipped says which selected messages have stayed in the queue. */
function skipped(result: Applied): string {
  const parts = Object.entries({
    "in flight to a consumer": result.inFlight,
    "in a transaction": result.transacted,
    "in doubt at a peer": result.inDoubt,
    "without an original queue or subscription that takes them from you": result.notRetried,
    "that no selector at the target matches": result.rejected,
    "whose body cannot be searched": result.unreadable,
  }).flatMap(([why, n]) => (n ? [`${count(n)} ${why}`] : []));
  return parts.length ? ` Left in the queue: ${parts.join(", ")}.` : "";
}

function TargetField({ initial }: { initial?: string }) {
  const queues = useQuery("destinations", { kind: ["queue"], limit: 200 }, 0).data?.items ?? [];
  return (
    <>
      <Field label="To queue" name="to" list="queue-names" defaultValue={initial} required />
      <datalist id="queue-names">
        {queues
          .filter((queue) => usesOf(queue).send)
          .map((queue) => (
            <option key={queue.name} value={queue.physicalName} />
          ))}
      </datalist>
    </>
  );
}

const rateField = (
  <NumberField
    label="Messages per second"
    name="rate"
    placeholder="No limit"
    min={0.001}
    step="any"
  />
);

/** noneDone is the error of an action that has changed nothing, which must not look successful. */
const noneDone = (done: string, result: Applied) =>
  new Error(
    `No message was ${done.toLowerCase()}.${skipped(result) || " The messages have left the queue."}`,
  );

function applyInJob(action: Verb, scope: Scope, { field, progress, signal }: Job, dryRun?: true) {
  const report = (sofar: Applied) =>
    progress(
      sofar.examined / Math.max(sofar.total, 1),
      `${count(sofar.examined)} of ${count(sofar.total)} examined, ${count(sofar.done)} done`,
    );
  progress(0, "Starting");
  const options = {
    to: field("to") || undefined,
    rate: Number(field("rate")) || undefined,
    dryRun,
  };
  return apply({ action, ...scope.conditions, ...options }, scope.broker, report, signal);
}

/** forecastOf reports a dry run. */
function forecastOf(done: string, results: (Applied & Coverage)[]): string {
  const sum = results.reduce(addApplied);
  const effect = `${plural(sum.done, "message")} would be ${done.toLowerCase()}.`;
  return [`Dry run: ${effect}${skipped(sum)}`, ...new Set(results.flatMap(gapsOf))].join(" ");
}

export function askToApply(action: Verb, scope: Scope, after?: (action: Verb) => void) {
  const { queue, grep, consumed } = scope.conditions;
  const { label, done, effect } = consumed ? replay : verbs[action];
  const { selector, period } = scope.typed ?? {};
  ask({
    title: `${label} ${describe(scope)} of ${shortName(queue)}${onReached(scope)}?`,
    confirm: label,
    danger: action === "delete",
    body: (
      <>
        {selector && (
          <p>
            Selector: <Name mono text={selector} />
          </p>
        )}
        {period && <p>Time: {period}</p>}
        {grep && (
          <p>
            Body contains: <Name mono text={grep} />
          </p>
        )}
        {scope.about && (
          <p>
            <Name text={scope.about} />
          </p>
        )}
        <p>
          {effect}{" "}
          {consumed
            ? "Messages that are consumed later are left out."
            : "Messages that arrive later stay in the queue."}
        </p>
        <Missed of={scope} />
        {(action === "move" || action === "copy") && (
          <TargetField initial={consumed ? shortName(queue) : undefined} />
        )}
        {action !== "delete" && scope.count > 1 && rateField}
      </>
    ),
    dryRun: async (job) => forecastOf(done, [await applyInJob(action, scope, job, true)]),
    async run(job) {
      const result = await applyInJob(action, scope, job);
      if (result.done > 0) after?.(action);
      else if (!isPartial(result)) throw noneDone(done, result);
      return reportOf(result, `${done} ${plural(result.done, "message")}.${skipped(result)}`);
    },
  });
}

/** askToRetryAll retries the messages of several dead letter queues, one queue after another. */
export function askToRetryAll(scopes: Scope[], broker: string) {
  const total = scopes.reduce((sum, scope) => sum + scope.count, 0);
  const reached = [...new Set(scopes.flatMap((scope) => scope.reached ?? []))].toSorted();
  const reach = { broker, reached, missed: scopes[0]?.missed };
  ask({
    title: `Retry ${scopes.some((scope) => scope.hasOthers) ? "your own among " : ""}${plural(total, "dead letter")}${onReached(reach)}?`,
    confirm: "Retry",
    body: (
      <>
        <p>{verbs.retry.effect}</p>
        <Missed of={reach} />
        {rateField}
      </>
    ),
    async dryRun(job) {
      const results = [];
      for (const scope of scopes) results.push(await applyInJob("retry", scope, job, true));
      return forecastOf(verbs.retry.done, results);
    },
    async run(job) {
      const results: Applied[] = [];
      const gaps = new Set<string>();
      for (const scope of scopes) {
        try {
          const result = await applyInJob("retry", scope, job);
          results.push(result);
          for (const gap of gapsOf(result)) gaps.add(gap);
        } catch (cause) {
          if (job.signal.aborted || results.length === 0) throw cause;
          gaps.add(`Stopped at ${shortName(scope.conditions.queue)}: ${asApiError(cause).message}`);
          break;
        }
      }
      const sum = results.reduce(addApplied);
      const report = `Retried ${plural(sum.done, "message")}.${skipped(sum)}`;
      if (gaps.size > 0) throw new PartlyDone(report, [...gaps]);
      if (sum.done === 0) throw noneDone(verbs.retry.done, sum);
      return report;
    },
  });
}

const addApplied = (x: Applied, y: Applied): Applied => ({
  total: x.total + y.total,
  examined: x.examined + y.examined,
  done: x.done + y.done,
  inFlight: x.inFlight + y.inFlight,
  transacted: x.transacted + y.transacted,
  inDoubt: x.inDoubt + y.inDoubt,
  notRetried: x.notRetried + y.notRetried,
  rejected: (x.rejected ?? 0) + (y.rejected ?? 0),
});

/** MessageActions has a button for each action. It is for an operator who may manage the queue. */
export function MessageActions(props: { scope: Scope; retry: boolean; after?: (v: Verb) => void }) {
  const open = (action: Verb) => () => askToApply(action, props.scope, props.after);
  if (props.scope.conditions.consumed) return <Button onClick={open("copy")}>Replay</Button>;
  return (
    <>
      {props.retry && <Button onClick={open("retry")}>Retry</Button>}
      <Button onClick={open("move")}>Move</Button>
      <Button onClick={open("copy")}>Copy</Button>
      <Button kind="danger" onClick={open("delete")}>
        Delete
      </Button>
    </>
  );
}

/** ExportLink downloads the messages in scope, for hopwire producer --from. */
export function ExportLink({ scope }: { scope: Scope }) {
  const { ids = [], entries = [], maxSequences = [], cutoffs = [], ...params } = scope.conditions;
  const url = new URL(messagesUrl("messages/export", params, scope.broker));
  for (const [name, values] of Object.entries({ id: ids, entry: entries, maxSequences, cutoffs })) {
    for (const value of values) url.searchParams.append(name, value);
  }
  // The name of the file is all that can say so before the file is opened.
  const ending = scope.missed?.length ? ".incomplete.jsonl" : ".jsonl";
  return (
    <a class="button" href={url.href} download={shortName(params.queue) + ending}>
      Export
    </a>
  );
}
