// The actions on a whole queue or topic. A broker is a value of the view.

import { get, post } from "../api/client";
import { type Coverage, reportOf } from "../api/coverage";
import type { Destination } from "../api/lists";
import { usesOf } from "../api/permissions";
import { isTopic, physicalName, plural, respell, sentence } from "../format";
import { destinationHref, go, href, param } from "../route";
import { Action, Notice } from "../ui/basics";
import { act, ask, Field } from "../ui/dialog";
import { allBrokers, onBrokers, view } from "../view";
import { askToApply } from "./messages";
import { cutoffsOf, Missed, onReached, queueScope } from "./scope";
import { askToSend, askToSendFile } from "./send";

/** oneOf returns the broker for an action that needs a single one. */
const oneOf = (broker: string) => (broker === allBrokers ? "" : broker);

export function askToCreate(kind: "queue" | "topic") {
  const broker = oneOf(view.value);
  ask({
    title: `Create a ${kind}${onBrokers(broker)}`,
    body: <Field label="Name" name="name" required />,
    confirm: "Create",
    async run({ field, signal }) {
      const typed = respell(field("name"));
      if (typed !== physicalName(typed) && !typed.startsWith(`${kind}://`)) {
        throw new Error(`${typed} is not the name of a ${kind}.`);
      }
      const name = `${kind}://${physicalName(typed)}`;
      const exists = await get(
        "destinations",
        { search: physicalName(typed), limit: 1000 },
        signal,
        broker,
      ).then(({ items }) => items.some((item) => item.name === name));
      if (exists) throw new Error(`${name} already exists.`);
      await post("destinations/create", { name }, broker);
      go(destinationHref(name, broker));
      return `Created ${name}.`;
    },
  });
}

/** usersOf lists what keeps a broker from deleting a destination, or is "". */
function usersOf({ consumers, durables, networkConsumers }: Destination): string {
  const users = Object.entries({
    consumer: consumers,
    "durable subscription": durables,
    "bridge subscription": networkConsumers,
  });
  return users.flatMap(([noun, n]) => (n > 0 ? [plural(n, noun)] : [])).join(" and ");
}

function Losses({ of: { name, size, kept, scheduled } }: { of: Destination }) {
  const consumed = kept?.messages
    ? ` and the ${plural(kept.messages, "consumed message")} that it keeps`
    : "";
  const content = isTopic(name) ? "any retained message" : `its ${plural(size, "message")}`;
  return (
    <>
      <p>
        This also deletes {content}
        {consumed}, and cannot be undone.
      </p>
      {!!scheduled && (
        <p>Not deleted: {plural(scheduled, "scheduled message")}, which will create it again.</p>
      )}
    </>
  );
}

function askToDelete(destination: Destination, broker: string, coverage: Coverage) {
  const { name, cutoff, parts = [] } = destination;
  const users = usersOf(destination);
  const kind = isTopic(name) ? "topic" : "queue";
  const reached = parts.map((part) => part.broker);
  const reach = { ...queueScope(destination, broker, coverage), reached };
  ask({
    title: `Delete ${kind} ${physicalName(name)}${onReached(reach)}?`,
    body: users ? (
      <Notice tone="warn">
        It cannot be deleted while it has {users}. Disconnect its consumers
        {destination.durables > 0 && ", and delete its subscriptions under Subscribers"} first.
      </Notice>
    ) : (
      <>
        <Losses of={destination} />
        <Missed of={reach} />
      </>
    ),
    confirm: users ? undefined : `Delete ${kind}`,
    danger: true,
    async run() {
      const result =
        broker === allBrokers
          ? await post("all/destinations/delete", { name, cutoffs: cutoffsOf(destination) })
          : { ...(await post("destinations/delete", { name, cutoff }, broker)), complete: true };
      const dropped = plural(result.dropped, "message");
      const remark = result.remark ? sentence(result.remark) : "";
      const report = reportOf(result, `Deleted ${name} with ${dropped}. ${remark}`);
      go(href(kind + "s", { at: param("at") }));
      return report;
    },
  });
}

export function setPaused(name: string, paused: boolean, broker: string) {
  const path = paused ? "destinations/pause" : "destinations/resume";
  const done = `${paused ? "Paused" : "Resumed"} the deliveries`;
  if (broker === allBrokers) {
    act(post(`all/${path}`, { name }), (result) =>
      reportOf(result, `${done} on ${plural(result.brokers.length, "broker")}.`),
    );
  } else {
    act(post(path, { name }, broker), `${done}${onBrokers(broker)}.`);
  }
}

export function DestinationActions(props: { destination: Destination; coverage: Coverage }) {
  const { destination, coverage } = props;
  const { name, paused } = destination;
  const queue = !isTopic(name);
  const broker = view.value;
  const isFiltered = ["selector", "grep", "group", "since", "until", "place"].some(param);
  const about = isFiltered
    ? "Purge takes all waiting messages, whatever the list shows."
    : undefined;
  const purge = () => askToApply("delete", { ...queueScope(destination, broker, coverage), about });
  const { send, manage, onlyOwnDeadLetters } = usesOf(destination);
  const ownsIt = manage && !onlyOwnDeadLetters;
  return (
    <>
      <Action
        allowed={queue && ownsIt}
        icon={paused ? "play" : "pause"}
        onClick={() => setPaused(name, !paused, broker)}
      >
        {paused ? "Resume" : "Pause"}
      </Action>
      <Action allowed={queue && manage} kind="danger" onClick={purge}>
        Purge
      </Action>
      <Action
        allowed={ownsIt}
        kind="danger"
        icon="trash"
        onClick={() => askToDelete(destination, broker, coverage)}
      >
        Delete {queue ? "queue" : "topic"}
      </Action>
      <Action allowed={send} onClick={() => askToSendFile(name, oneOf(broker))}>
        Send file
      </Action>
      <Action
        allowed={send}
        kind="primary"
        icon="send"
        onClick={() => askToSend(name, oneOf(broker))}
      >
        Send
      </Action>
    </>
  );
}
