// The actions on a whole queue or topic.

import { post } from "../api/client";
import type { DestinationDetail as Destination } from "../api/schema";
import { isTopic, physicalName, plural } from "../format";
import { destinationHref, go, href } from "../route";
import { Action } from "../ui/basics";
import { act, ask, Field } from "../ui/dialog";
import { askToApply } from "./messages";
import { askToSend, askToSendFile } from "./send";

export function askToCreate(kind: "queue" | "topic") {
  ask({
    title: `Create a ${kind}`,
    body: <Field label="Name" name="name" required />,
    confirm: "Create",
    async run({ field }) {
      const name = `${kind}://${physicalName(field("name").trim())}`;
      await post("destinations/create", { name });
      go(destinationHref(name));
      return `Created ${name}.`;
    },
  });
}

function askToDelete({ name, size }: Destination) {
  const kind = isTopic(name) ? "topic" : "queue";
  ask({
    title: `Delete ${kind} ${physicalName(name)}?`,
    body: <p>This also deletes its {plural(size, "message")}, and cannot be undone.</p>,
    confirm: `Delete ${kind}`,
    danger: true,
    async run() {
      const { dropped, remark } = await post("destinations/delete", { name });
      go(href(kind + "s"));
      return `Deleted ${name} with ${plural(dropped, "message")}. ${remark ?? ""}`;
    },
  });
}

export const resume = (name: string) =>
  act(post("destinations/resume", { name }), "Resumed the deliveries.");

export function DestinationActions({ destination }: { destination: Destination }) {
  const { name, paused, size } = destination;
  const queue = !isTopic(name);
  const togglePause = () =>
    paused ? resume(name) : act(post("destinations/pause", { name }), "Paused the deliveries.");
  return (
    <>
      {queue && (
        <Action icon={paused ? "play" : "pause"} onClick={togglePause}>
          {paused ? "Resume" : "Pause"}
        </Action>
      )}
      {queue && (
        <Action kind="danger" onClick={() => askToApply("delete", { queue: name, total: size })}>
          Purge
        </Action>
      )}
      <Action kind="danger" icon="trash" onClick={() => askToDelete(destination)}>
        Delete {queue ? "queue" : "topic"}
      </Action>
      <Action onClick={() => askToSendFile(name)}>Send file</Action>
      <Action kind="primary" icon="send" onClick={() => askToSend(name)}>
        Send
      </Action>
    </>
  );
}
