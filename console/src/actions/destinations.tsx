// The actions on a whole queue or topic. A broker is a value of the view.

import { get, post } from "../api/client";
import { type Coverage, reportOf } from "../api/coverage";
import type { Destination } from "../api/lists";
import { usesOf } from "../api/permissions";
import { isTopic, physicalName, plural } from "../format";
import { destinationHref, go, href, param } from "../route";
import { Action } from "../ui/basics";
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
      const name = `${kind}://${physicalName(field("name").trim())}`;
      const exists = await get(
        "destinations",
        { search: field("name").trim(), limit: 1000 },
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

function askToDelete(destination: Destination, broker: string, coverage: Coverage) {
  const { name, size, backlog, cutoff, parts = [] } = destination;
  const kind = isTopic(name) ? "topic" : "queue";
  const reached = parts.map((part) => part.broker);
  const reach = { ...queueScope(destination, broker, coverage), reached };
  ask({
    title: `Delete ${kind} ${physicalName(name)}${onReached(reach)}?`,
    body: (
      <>
        <p>
          This also deletes its {plural(Math.max(size, backlog), "message")}, and cannot be undone.
        </p>
        <Missed of={reach} />
      </>
    ),
    confirm: `Delete ${kind}`,
    danger: true,
    async run() {
      const result =
        broker === allBrokers
          ? await post("all/destinations/delete", { name, cutoffs: cutoffsOf(destination) })
          : { ...(await post("destinations/delete", { name, cutoff }, broker)), complete: true };
      const dropped = plural(result.dropped, "message");
      const report = reportOf(result, `Deleted ${name} with ${dropped}. ${result.remark ?? ""}`);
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
  const purge = () => askToApply("delete", queueScope(destination, broker, coverage));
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
