// Messages that are in no queue: those of a topic, a durable subscription or the scheduler.

import { useState } from "preact/hooks";
import { refresh, useAskedBroker, useQuery } from "../api/query";
import type { Body, Message } from "../api/schema";
import { trafficBodyBytes, useTraffic } from "../api/traffic";
import { bytes, clock, count, dateTime, plural, sentence, textOf } from "../format";
import { href, param } from "../route";
import {
  Badge,
  Button,
  Card,
  ClientLink,
  Count,
  Empty,
  Loaded,
  Name,
  Notice,
  PageHeader,
} from "../ui/basics";
import { Icon } from "../ui/icon";
import { type Column, Pager, paging, Table } from "../ui/table";
import { isOnline } from "./durables";
import { bodyBytes, MessageView } from "./message";

const previewChars = 200;
const listedBodyBytes = 64 << 10;
const listedSubscribers = 10;

export function BodyPreview({ body }: { body: Body }) {
  const text = textOf(body)?.slice(0, previewChars).replace(/\s+/g, " ");
  return (
    <span class="preview">
      {text ? <Name mono text={text} /> : <span class="muted">{body.type}</span>}
    </span>
  );
}

interface LineProps {
  message: Message;
  time: string;
  /** limit is how much of the body was asked for. */
  limit: number;
  onOpen?: () => void;
}

/** MessageLine is a message in one line, which a click unfolds. */
function MessageLine({ message, time, limit, onOpen }: LineProps) {
  const [open, setOpen] = useState(false);
  return (
    <details
      class="message-line"
      onToggle={({ currentTarget }) => {
        setOpen(currentTarget.open);
        if (currentTarget.open) onOpen?.();
      }}
    >
      <summary>
        <Icon name="next" />
        <time class="muted">{time}</time>
        <BodyPreview body={message.body} />
        <span class="muted">{bytes(message.body.length)}</span>
      </summary>
      {open && <MessageView message={message} limit={limit} withId />}
    </details>
  );
}

function Retained({ topic }: { topic: string }) {
  const page = useQuery("messages/retained", { topic, bodyBytes }, 3000).data;
  const message = page?.items[0];
  if (!message) return null;
  return (
    <Card title="Retained message">
      <MessageLine message={message} time={dateTime(message.arrivedMs)} limit={bodyBytes} />
    </Card>
  );
}

interface Backlog {
  key: string;
  clientId: string;
  /** name is that of a durable subscription. */
  name?: string;
  /** address is missing unless the subscriber is connected to this broker. */
  address?: string;
  online: boolean;
  peer?: string;
  /** at is the broker that has the subscriber, or "" for the opened broker. */
  at: string;
  messages: number;
  unacknowledged: number;
}

const backlogColumns: Column<Backlog>[] = [
  {
    label: "Subscriber",
    kind: "main",
    cell: ({ clientId, name, address, at }) => (
      <>
        {name ? (
          <a href={href("subscription", { clientId, name, at })}>
            <Name text={name} />
          </a>
        ) : (
          <ClientLink clientId={clientId} />
        )}
        <small>
          <Name text={[name && clientId, address].filter(Boolean).join(" at ")} />
        </small>
      </>
    ),
  },
  {
    label: "Kind",
    kind: "wide",
    cell: ({ name, online, peer }) => (
      <span class="inline">
        <Badge>{name ? "durable" : "not durable"}</Badge>
        {!online && <Badge tone="warn">offline</Badge>}
        {peer && <Name text={`for the bridge to ${peer}`} />}
      </span>
    ),
  },
  { label: "Backlog", kind: "number", cell: (row) => <Count n={row.messages} /> },
  { label: "Unacknowledged", kind: "number", cell: (row) => <Count n={row.unacknowledged} /> },
];

/** Backlogs lists the subscribers that are furthest behind. */
function Backlogs({ topic }: { topic: string }) {
  const at = useAskedBroker();
  const largest = { destination: topic, limit: listedSubscribers };
  const durables = useQuery("durables", { ...largest, sort: "size", descending: true });
  const consumers = useQuery("consumers", { ...largest, backlogs: true });
  if (!durables.data || !consumers.data) return null;
  const rows: Backlog[] = [
    ...durables.data.items.map((s) => ({
      key: JSON.stringify([s.clientId, s.name]),
      clientId: s.clientId,
      name: s.name,
      address: s.consumer,
      online: isOnline(s),
      peer: s.peer,
      at,
      messages: s.size,
      unacknowledged: s.inFlight,
    })),
    ...consumers.data.items.map((c) => ({
      key: c.id,
      clientId: c.clientId,
      address: c.address,
      online: true,
      at,
      messages: c.pending + c.unacknowledged,
      unacknowledged: c.unacknowledged,
    })),
  ];
  const shown = rows.toSorted((a, b) => b.messages - a.messages).slice(0, listedSubscribers);
  const total = durables.data.total + consumers.data.total;
  return (
    <Card title="Subscribers">
      {total === 0 && <p class="padded muted">This topic has no subscriber on this broker.</p>}
      {total > 0 && <Table rows={shown} columns={backlogColumns} rowKey={(row) => row.key} />}
      {total > shown.length && (
        <p class="footnote">These have the largest backlogs of {plural(total, "subscriber")}.</p>
      )}
    </Card>
  );
}

function LiveTraffic({ topic }: { topic: string }) {
  const [following, setFollowing] = useState(true);
  const { latest, seen, skipped, connected, error } = useTraffic(topic, following);
  const tools = (
    <span class="inline muted">
      {seen > 0 && plural(seen, "message")}
      {skipped > 0 && `, ${count(skipped)} skipped`}
      <Button icon={following ? "pause" : "play"} onClick={() => setFollowing(!following)}>
        {following ? "Freeze" : "Follow"}
      </Button>
    </span>
  );
  return (
    <Card title="Live traffic" tools={tools}>
      {error && following && <Notice tone="warn">{sentence(error.message)}</Notice>}
      {latest.map(({ number, message }) => (
        <MessageLine
          key={number}
          message={message}
          time={clock(message.arrivedMs, true)}
          limit={trafficBodyBytes}
          // New messages would push it out of sight.
          onOpen={() => setFollowing(false)}
        />
      ))}
      {latest.length === 0 && connected && (
        <Empty icon="pulse" title="Waiting for messages">
          They appear when they reach this broker. Watching draws none from other brokers.
        </Empty>
      )}
    </Card>
  );
}

/** TopicMessages is the first tab of a topic's page. */
export function TopicMessages({ topic }: { topic: string }) {
  return (
    <div class="stack" key={topic}>
      <Retained topic={topic} />
      <Backlogs topic={topic} />
      <LiveTraffic topic={topic} />
    </div>
  );
}

export function SubscriptionPage() {
  const [clientId, name] = [param("clientId"), param("name")];
  const params = { clientId, name, ...paging(), bodyBytes: listedBodyBytes };
  const result = useQuery("messages/durable", params, 0);
  const tools = <Button icon="refresh" label="Reload the messages" onClick={refresh} />;
  return (
    <>
      <PageHeader
        title={name}
        about={<Name text={`A durable subscription of ${clientId}`} />}
        parent={{ label: "Durable subscribers", href: href("durables") }}
      />
      <Loaded result={result}>
        {({ items, total, more }) => (
          <Card title={plural(total, "message")} tools={tools}>
            {items.map((message, i) => (
              <MessageLine
                key={`${message.id} ${i}`}
                message={message}
                time={dateTime(message.arrivedMs)}
                limit={listedBodyBytes}
              />
            ))}
            {total === 0 && <Empty icon="check" title="Nothing waits for this subscriber" />}
            <Pager shown={items.length} total={total} more={more} />
          </Card>
        )}
      </Loaded>
    </>
  );
}

export function JobPage() {
  const id = param("id");
  const result = useQuery("messages/scheduled", { id, bodyBytes }, 0);
  return (
    <>
      <PageHeader
        title="Scheduled message"
        about={<Name mono text={id} />}
        parent={{ label: "Scheduled jobs", href: href("jobs") }}
      />
      <Loaded result={result}>
        {({ items: [message] }) =>
          message ? (
            <MessageView message={message} limit={bodyBytes} withId />
          ) : (
            <Card>
              <Empty icon="clock" title="This job does not exist">
                Its message may have been delivered, or the job was deleted.
              </Empty>
            </Card>
          )
        }
      </Loaded>
    </>
  );
}
