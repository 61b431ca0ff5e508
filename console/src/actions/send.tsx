// The dialog that sends a text message.

import { useState } from "preact/hooks";
import { post } from "../api/client";
import type { SendRequest } from "../api/schema";
import { bytes, plural, shortName } from "../format";
import { Button } from "../ui/basics";
import { ask, Field, type Job, NumberField } from "../ui/dialog";
import { onBrokers } from "../view";

const types = ["string", "boolean", "byte", "short", "int", "long", "float", "double"];

/** centuryMs is the longest time to live that the broker accepts. */
const centuryMs = 100 * 365 * 24 * 60 * 60 * 1000;

function PropertyFields() {
  const [rows, setRows] = useState<number[]>([]);
  return (
    <div class="properties">
      {rows.map((row) => (
        <div key={row} class="property">
          <input name="propertyName" aria-label="Property name" placeholder="Name" required />
          <select name="propertyType" aria-label="Property type">
            {types.map((type) => (
              <option key={type}>{type}</option>
            ))}
          </select>
          <input name="propertyValue" aria-label="Property value" placeholder="Value" />
          <Button
            icon="close"
            kind="quiet"
            label="Remove property"
            onClick={() => setRows(rows.filter((other) => other !== row))}
          />
        </div>
      ))}
      <Button icon="plus" onClick={() => setRows([...rows, (rows.at(-1) ?? 0) + 1])}>
        Add property
      </Button>
    </div>
  );
}

const login = (
  <details class="login">
    <summary>Login, if the broker requires one of its clients</summary>
    <div class="fields">
      <Field label="User" name="user" />
      <label class="field">
        Password
        <input type="password" name="password" autocomplete="off" />
      </label>
    </div>
  </details>
);

const form = (
  <>
    <label class="field">
      Text
      <textarea name="text" rows={5} class="mono" spellcheck={false} />
    </label>
    <PropertyFields />
    <details>
      <summary>Headers and delay</summary>
      <div class="fields">
        <Field label="Correlation id" name="correlationId" />
        <Field label="Type" name="type" />
        <Field label="Reply to" name="replyTo" />
        <Field label="Group" name="groupId" />
        <NumberField label="Priority" name="priority" min={0} max={9} placeholder="4" />
        <NumberField label="Time to live (ms)" name="timeToLiveMs" min={0} max={centuryMs} />
        <NumberField label="Delay (ms)" name="delay" min={0} max={centuryMs} />
        <label class="checkbox">
          <input type="checkbox" name="persistent" defaultChecked /> Persistent
        </label>
      </div>
    </details>
    {login}
  </>
);

function requestOf(destination: string, job: Job): SendRequest {
  const text = (name: string) => job.field(name) || undefined;
  const number = (name: string) => (job.field(name) ? Number(job.field(name)) : undefined);
  const column = (name: string) => job.form.getAll(name).map(String);
  const properties = column("propertyName").map((name, i) => ({
    name,
    type: column("propertyType")[i] ?? "string",
    value: column("propertyValue")[i] ?? "",
  }));
  if (number("delay")) {
    properties.push({ name: "AMQ_SCHEDULED_DELAY", type: "long", value: job.field("delay") });
  }
  const names = properties.map(({ name }) => name);
  const repeated = names.find((name, i) => names.indexOf(name) < i);
  if (repeated) throw new Error(`There are two properties named ${repeated}. Remove one.`);
  return {
    destination,
    text: job.field("text"),
    properties,
    correlationId: text("correlationId"),
    type: text("type"),
    replyTo: text("replyTo"),
    groupId: text("groupId"),
    priority: number("priority"),
    timeToLiveMs: number("timeToLiveMs"),
    nonPersistent: !job.field("persistent"),
    user: text("user"),
    password: text("password"),
  };
}

export function askToSend(destination: string, broker: string) {
  ask({
    title: `Send a message to ${shortName(destination)}${onBrokers(broker)}`,
    body: form,
    stopped: "Stopped waiting. The message may already have been sent.",
    confirm: "Send",
    async run(job) {
      const { id } = await post("messages/send", requestOf(destination, job), broker, job.signal);
      return `Sent ${id}`;
    },
  });
}

/** maxFileBytes leaves room for the escapes of JSON within the limit of a request. */
const maxFileBytes = 5 << 20;

export function askToSendFile(destination: string, broker: string) {
  ask({
    title: `Send a file of messages to ${shortName(destination)}${onBrokers(broker)}`,
    confirm: "Send",
    body: (
      <>
        <label class="field">
          File from an export
          <input type="file" name="file" required />
        </label>
        <p>Each message keeps its body, properties and headers, and gets a new id.</p>
        {login}
      </>
    ),
    async run({ form: fields, field, signal }) {
      const file = fields.get("file");
      if (!(file instanceof File) || file.size > maxFileBytes) {
        throw new Error(`Send a file of over ${bytes(maxFileBytes)} with hopwire producer --from.`);
      }
      const request = {
        destination,
        file: await file.text(),
        user: field("user"),
        password: field("password"),
      };
      const sent = await post("messages/send-file", request, broker, signal);
      return `Sent ${plural(sent.count, "message")}.`;
    },
  });
}
