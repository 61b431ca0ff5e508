// The dialogs that move, copy, retry and delete messages.

import { apply, type ApplyRequest, asApiError, messagesUrl } from "../api/client";
import { gapsOf, PartlyDone, reportOf } from "../api/coverage";
import { useQuery } from "../api/query";
import type { Applied } from "../api/schema";
import { count, plural, shortName } from "../format";
import { Action, Name, Notice } from "../ui/basics";
import { ask, Field, type Job } from "../ui/dialog";
import { allBrokers, onBrokers } from "../view";

/** Scope selects the messages of a queue that meet all its conditions. */
export interface Scope extends Omit<ApplyRequest, "action" | "to" | "limit"> {
  /** broker is allBrokers, another broker's name, or "" for the opened broker. */
  broker: string;
  /** count is how many a search has found, and about describes their group. */
  count?: number;
  about?: string;
  /** total is the size of the queue, if all its messages are meant. */
  total?: number;
}

const verbs = {
  move: { label: "Move", done: "Moved", effect: "Each message is moved atomically." },
  copy: { label: "Copy", done: "Copied", effect: "The originals stay in this queue." },
  retry: { label: "Retry", done: "Retried", effect: "Each goes back to its original queue." },
  delete: { label: "Delete", done: "Deleted", effect: "This cannot be undone." },
};

type Verb = keyof typeof verbs;

function describe({ ids, selector, count: found, total }: Scope): string {
  const n = ids?.length ?? found;
  if (n !== undefined) return plural(n, "message");
  if (total !== undefined && total > 1) return `all ${plural(total, "message")}`;
  return selector ? "all matching messages" : "all messages";
}

/** conditions leaves out the fields that only the dialog needs. */
function conditions({
  count: _count,
  about: _about,
  total: _total,
  broker: _broker,
  ...rest
}: Scope) {
  return rest;
}

/** skipped says which selected messages have stayed in the queue. */
function skipped(result: Applied): string {
  const parts = Object.entries({
    "in flight to a consumer": result.inFlight,
    "in a transaction": result.transacted,
    "in doubt at a peer": result.inDoubt,
    "without an original queue": result.notRetried,
    "that no selector at the target matches": result.rejected,
    "whose body cannot be searched": result.unreadable,
  }).flatMap(([why, n]) => (n ? [`${count(n)} ${why}`] : []));
  return parts.length ? ` Left in the queue: ${parts.join(", ")}.` : "";
}

function TargetField() {
  const queues = useQuery("destinations", { kind: ["queue"], limit: 200 }, 0).data?.items ?? [];
  return (
    <>
      <Field label="To queue" name="to" list="queue-names" required />
      <datalist id="queue-names">
        {queues.map((queue) => (
          <option key={queue.name} value={queue.physicalName} />
        ))}
      </datalist>
    </>
  );
}

/** Reach makes sure that nobody takes an action on the whole network for one on a single broker. */
function Reach({ broker }: { broker: string }) {
  if (broker !== allBrokers) return null;
  return <Notice tone="warn">This reaches all brokers of the network.</Notice>;
}

function applyInJob(action: Verb, scope: Scope, { field, progress, signal }: Job) {
  const report = (sofar: Applied) =>
    progress(
      sofar.examined / Math.max(sofar.total, 1),
      `${count(sofar.examined)} of ${count(sofar.total)} examined, ${count(sofar.done)} done`,
    );
  progress(0, "Starting");
  const request = { action, ...conditions(scope), to: field("to") || undefined };
  return apply(request, scope.broker, report, signal);
}

export function askToApply(action: Verb, scope: Scope, after?: (action: Verb) => void) {
  const { label, done, effect } = verbs[action];
  ask({
    title: `${label} ${describe(scope)} of ${shortName(scope.queue)}${onBrokers(scope.broker)}?`,
    confirm: label,
    danger: action === "delete",
    body: (
      <>
        {scope.selector && (
          <p>
            Selector: <Name mono text={scope.selector} />
          </p>
        )}
        {scope.grep && (
          <p>
            Body contains: <Name mono text={scope.grep} />
          </p>
        )}
        {scope.about && (
          <p>
            <Name text={scope.about} />
          </p>
        )}
        <p>{effect}</p>
        <Reach broker={scope.broker} />
        {(action === "move" || action === "copy") && <TargetField />}
      </>
    ),
    async run(job) {
      const result = await applyInJob(action, scope, job);
      if (result.done > 0) after?.(action);
      return reportOf(result, `${done} ${plural(result.done, "message")}.${skipped(result)}`);
    },
  });
}

/** askToRetryAll retries the messages of several dead letter queues, one queue after another. */
export function askToRetryAll(queues: string[], total: number, broker: string) {
  ask({
    title: `Retry ${plural(total, "dead letter")}${onBrokers(broker)}?`,
    confirm: "Retry",
    body: (
      <>
        <p>{verbs.retry.effect}</p>
        <Reach broker={broker} />
      </>
    ),
    async run(job) {
      const results: Applied[] = [];
      const gaps = new Set<string>();
      for (const queue of queues) {
        try {
          const result = await applyInJob("retry", { queue, broker }, job);
          results.push(result);
          for (const gap of gapsOf(result)) gaps.add(gap);
        } catch (cause) {
          if (job.signal.aborted || results.length === 0) throw cause;
          gaps.add(`Stopped at ${shortName(queue)}: ${asApiError(cause).message}`);
          break;
        }
      }
      const sum = results.reduce(addApplied);
      const report = `Retried ${plural(sum.done, "message")}.${skipped(sum)}`;
      if (gaps.size > 0) throw new PartlyDone(report, [...gaps]);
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

/** MessageActions has a button for each action on the messages in scope. */
export function MessageActions(props: { scope: Scope; retry: boolean; after?: (v: Verb) => void }) {
  const open = (action: Verb) => () => askToApply(action, props.scope, props.after);
  return (
    <>
      {props.retry && <Action onClick={open("retry")}>Retry</Action>}
      <Action onClick={open("move")}>Move</Action>
      <Action onClick={open("copy")}>Copy</Action>
      <Action kind="danger" onClick={open("delete")}>
        Delete
      </Action>
    </>
  );
}

/** ExportLink downloads the messages in scope, for hopwire producer --from. */
export function ExportLink({ scope }: { scope: Scope }) {
  const { ids = [], maxSequences = [], ...params } = conditions(scope);
  const url = new URL(messagesUrl("messages/export", params, scope.broker));
  for (const each of maxSequences) url.searchParams.append("maxSequences", each);
  for (const id of ids) url.searchParams.append("id", id);
  return (
    <a class="button" href={url.href} download={`${shortName(scope.queue)}.jsonl`}>
      Export
    </a>
  );
}
