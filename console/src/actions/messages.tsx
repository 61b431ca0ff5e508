// The dialogs that move, copy, retry and delete messages.

import { usesOf } from "../api/permissions";
import { useQuery } from "../api/query";
import { plural, shortName } from "../format";
import { Button, Name } from "../ui/basics";
import { ask, Field, NumberField } from "../ui/dialog";
import { Application } from "./apply";
import { replay, type Verb, verbs } from "./reports";
import { Missed, onReached, type Scope } from "./scope";

function describe({ count: n, isWholeQueue, hasOthers, conditions }: Scope): string {
  const messages = plural(n, conditions.consumed ? "consumed message" : "message");
  if (hasOthers) return `your own among ${messages}`;
  return isWholeQueue && n > 1 ? `all ${messages}` : messages;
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

export function askToApply(action: Verb, scope: Scope, after?: (action: Verb) => void) {
  const { queue, grep, consumed } = scope.conditions;
  const words = consumed ? replay : verbs[action];
  const { label, effect } = words;
  const { run, dryRun } = new Application(action, words, [scope], () => after?.(action));
  const { selector, period } = scope.typed ?? {};
  ask({
    title: `${label} ${describe(scope)} of ${shortName(queue)}${onReached(scope)}?`,
    confirm: label,
    danger: action === "delete",
    canContinue: action !== "delete",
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
    dryRun,
    run,
  });
}

/** askToRetryAll retries the messages of several dead letter queues, one queue after another. */
export function askToRetryAll(scopes: Scope[], broker: string) {
  const total = scopes.reduce((sum, scope) => sum + scope.count, 0);
  const reached = [...new Set(scopes.flatMap((scope) => scope.reached ?? []))].toSorted();
  const reach = { broker, reached, missed: scopes[0]?.missed };
  const { run, dryRun } = new Application("retry", verbs.retry, scopes);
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
    canContinue: true,
    dryRun,
    run,
  });
}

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
