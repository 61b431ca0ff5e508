// The page of one message.

import { useMemo, useState } from "preact/hooks";
import { ExportLink } from "../actions/export";
import { MessageActions } from "../actions/messages";
import { rowsScope } from "../actions/scope";
import { brokerName } from "../api/live";
import { usesOf } from "../api/permissions";
import { useAskedBroker, useQuery } from "../api/query";
import type { Body, Message, Property } from "../api/schema";
import {
  bytes,
  dateTime,
  describeOrigin,
  hexDump,
  indentJson,
  isDeadLetterQueue,
  shortName,
  textOf,
  words,
} from "../format";
import { destinationHref, go, href, param } from "../route";
import {
  Badge,
  Card,
  type Children,
  DestinationLink,
  Empty,
  Facts,
  Loaded,
  Name,
  Notice,
  PageHeader,
} from "../ui/basics";
import { Causes } from "../ui/reasons";
import { Table } from "../ui/table";
import { onBrokers } from "../view";
import { TraceSteps } from "./trace";

export const bodyBytes = 256 << 10;

function Properties({ list }: { list: Property[] }) {
  return (
    <Table
      rows={list.map((property, i) => ({ ...property, key: String(i) }))}
      rowKey={(row) => row.key}
      columns={[
        {
          label: "Name",
          kind: "main",
          cell: (row) => (
            <>
              <Name text={row.name} />
              <small>{row.type}</small>
            </>
          ),
        },
        {
          label: "Value",
          kind: "wide",
          cell: (row) => (
            <span class="verbatim">
              <Name mono text={row.value} />
            </span>
          ),
        },
      ]}
    />
  );
}

function BodyCard({ body, limit }: { body: Body; limit: number }) {
  const [indent, setIndent] = useState(true);
  const readable = useMemo(() => textOf(body), [body]);
  const text = useMemo(() => readable ?? hexDump(body.bytes ?? ""), [body, readable]);
  const indented = useMemo(() => indentJson(text), [text]);
  const tools = (
    <span class="inline muted">
      {indented && (
        <label class="checkbox">
          <input type="checkbox" checked={indent} onChange={() => setIndent(!indent)} />
          Indent JSON
        </label>
      )}
      <Badge>
        {body.type}, {bytes(body.length)}
      </Badge>
    </span>
  );
  return (
    <Card title="Body" tools={tools}>
      {body.error && <Notice tone="warn">{body.error}</Notice>}
      {body.truncated && <Notice tone="plain">Only the first {bytes(limit)} are shown.</Notice>}
      {body.entries && <Properties list={body.entries} />}
      {text && (
        <pre class={readable === undefined ? "hex" : undefined} tabIndex={0}>
          {indent && indented ? indented : text}
        </pre>
      )}
      {!text && !body.entries && <Empty icon="queue" title="No content" />}
    </Card>
  );
}

function Headers({ of: m, withId }: { of: Message; withId?: boolean }) {
  const link = (name?: string) => name && <DestinationLink name={name} />;
  const { correlationId } = m;
  return (
    <Facts
      of={{
        Id: withId && m.id,
        State: words(m.state),
        Destination: link(m.destination),
        "Original destination": link(m.originalDestination),
        "Failed in": m.origin && describeOrigin(m.origin),
        "Reply to": link(m.replyTo),
        "Correlation id": correlationId && (
          <a href={href("trace", { by: "correlationId", search: correlationId })}>
            <Name text={correlationId} />
          </a>
        ),
        Type: m.type,
        Group: m.groupId && `${m.groupId}, number ${m.groupSequence ?? 0}`,
        User: m.userId,
        Delivery: m.persistent ? "persistent" : "non-persistent",
        Priority: String(m.priority),
        Redeliveries: String(m.redeliveries),
        Sent: m.timestampMs ? dateTime(m.timestampMs) : "",
        [m.consumed ? "Consumed" : "Arrived"]: dateTime(m.arrivedMs),
        "Consumed by": m.consumed && `${m.consumed.clientId} on ${m.consumed.broker}`,
        Expires: m.expirationMs ? dateTime(m.expirationMs) : "never",
      }}
    />
  );
}

function Route({ message, queue }: { message: Message; queue: string }) {
  const params =
    isDeadLetterQueue(queue) || message.consumed
      ? null
      : { destination: queue, message: message.id };
  const explanation = useQuery("explain", params, 10_000).data;
  const holder = useAskedBroker() || brokerName.value;
  const brokers = [...message.route.map((step) => step.name || step.id), holder];
  return (
    <Card title="Route">
      <ol class="route">
        <li class="muted">Producer</li>
        {brokers.map((name, i) => (
          <li key={i}>
            <a class="badge plain" href={href("", { broker: name })}>
              <Name text={name} />
            </a>
          </li>
        ))}
      </ol>
      {explanation && <Causes of={explanation} />}
    </Card>
  );
}

interface ViewProps extends Children {
  message: Message;
  /** limit is how much of the body was asked for. */
  limit: number;
  withId?: boolean;
}

/** MessageView shows a message's body, properties and headers. Its children follow the headers. */
export function MessageView({ message, limit, withId, children }: ViewProps) {
  return (
    <div class="columns">
      <div class="stack">
        <BodyCard body={message.body} limit={limit} />
        <Card title="Properties">
          {message.properties.length ? (
            <Properties list={message.properties} />
          ) : (
            <p class="padded muted">This message has no properties.</p>
          )}
        </Card>
      </div>
      <div class="stack">
        <Card title="Headers">
          <Headers of={message} withId={withId} />
        </Card>
        {children}
      </div>
    </div>
  );
}

export function MessagePage() {
  const [queue, id] = [param("queue"), param("id")];
  const consumed = param("consumed") ? true : undefined;
  const { manage } = usesOf(useQuery("destination", { name: queue }, 0).data);
  const result = useQuery(
    "messages",
    { queue, consumed, id, entry: param("entry"), limit: 1, bodyBytes },
    0,
  );
  const trace = useQuery("trace", { messageId: id }, 5000, "");
  const message = result.data?.items[0];
  const broker = useAskedBroker();
  const scope = rowsScope({ queue, consumed }, broker, message ? [message] : []);
  // The parameter back has those of the list, which may be that of a dead letter's origin.
  const list = Object.fromEntries(new URLSearchParams(param("back")));
  const queuePage = list.name ? href("queue", list) : destinationHref(queue);
  return (
    <>
      <PageHeader
        title={`Message${onBrokers(broker)}`}
        about={<Name mono text={id} />}
        parent={{ label: shortName(list.name ?? queue), href: queuePage }}
      >
        {message && <ExportLink scope={scope} />}
        {message && manage && (
          <MessageActions
            scope={scope}
            retry={!!message.originalDestination}
            after={(action) => action !== "copy" && go(queuePage)}
          />
        )}
      </PageHeader>
      <Loaded result={result}>
        {() =>
          message ? (
            <MessageView message={message} limit={bodyBytes}>
              <Route message={message} queue={queue} />
            </MessageView>
          ) : (
            <Card>
              <Empty icon="queue" title="This message is not in the queue">
                It may have been consumed, forwarded, moved or deleted, or it may have expired.
              </Empty>
            </Card>
          )
        }
      </Loaded>
      <Card title="Trace">
        <Loaded result={trace}>{(data) => <TraceSteps trace={data} />}</Loaded>
      </Card>
    </>
  );
}
