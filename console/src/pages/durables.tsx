// Durable subscribers.

import { post } from "../api/client";
import { type Placed, useList } from "../api/lists";
import { hasPeers } from "../api/live";
import type { Subscription } from "../api/schema";
import { duration, plural } from "../format";
import { href, param } from "../route";
import { Action, Badge, Card, Count, DestinationLink, Empty, Name, PageHeader } from "../ui/basics";
import { ask } from "../ui/dialog";
import { toneOf } from "../ui/findings";
import { loadColumns } from "../ui/load";
import { ReasonCode } from "../ui/reasons";
import { type Column, order, PagedTable, paging, SearchField } from "../ui/table";
import { Elsewhere, Incomplete, ViewSelect, withBroker } from "../ui/view";
import { onBrokers, remote, view } from "../view";
import { Namesakes } from "./namesakes";

function askToDelete({ clientId, name, size, broker: holder }: Placed<Subscription>) {
  const broker = remote(holder ?? view.value);
  ask({
    title: `Delete subscription ${name} of ${clientId}${onBrokers(broker)}?`,
    body: (
      <p>
        This also deletes its {plural(size, "message")} and all that arrive until then, and cannot
        be undone.
      </p>
    ),
    confirm: "Delete subscription",
    danger: true,
    async run() {
      const { dropped, remark } = await post("durables/delete", { clientId, name }, broker);
      return `Deleted ${name} with ${plural(dropped, "message")}. ${remark ?? ""}`;
    },
  });
}

/** isOnline reports whether anybody reads the subscription, on any broker. */
export function isOnline(row: Subscription): boolean {
  return Boolean(row.consumer) || Boolean(row.remoteMembers);
}

/** presence says who shares the subscription, or else how long it has been online or offline. */
function presence({ members = 0, remoteMembers = 0, sinceMs }: Subscription): string {
  if (members + remoteMembers === 0) return `for ${duration(sinceMs)}`;
  const here = `${plural(members, "member")} here`;
  return remoteMembers > 0 ? `${here}, ${remoteMembers} on other brokers` : here;
}

const columns: Column<Placed<Subscription>>[] = [
  {
    label: "Subscription",
    kind: "main",
    sort: "name",
    cell: (row) => (
      <>
        <a
          href={href("subscription", {
            clientId: row.clientId,
            name: row.name,
            at: row.broker ?? view.value,
          })}
        >
          <Name text={row.name} />
        </a>
        <small>
          <Name text={row.peer ? `for the bridge to ${row.peer}` : row.clientId} />
        </small>
      </>
    ),
  },
  {
    label: "Topic",
    kind: "wide",
    cell: (row) => (
      <>
        <DestinationLink name={row.destination} />
        <small>{row.selector && <Name mono text={row.selector} />}</small>
      </>
    ),
  },
  {
    label: "State",
    kind: "wide",
    cell: (row) => (
      <span class="inline">
        <Badge tone={isOnline(row) || row.attention ? toneOf(row.attention) : "plain"}>
          {isOnline(row) ? "online" : "offline"}
        </Badge>
        <span class="muted">{presence(row)}</span>
        {row.orphaned && <ReasonCode code="ORPHANED" />}
      </span>
    ),
  },
  { label: "Messages", kind: "number", sort: "size", cell: (row) => <Count n={row.size} /> },
  ...loadColumns,
  {
    label: "Actions",
    kind: "actions",
    cell: (row) =>
      !isOnline(row) && (
        <Action kind="danger" onClick={() => askToDelete(row)}>
          Delete
        </Action>
      ),
  },
];

export function DurablesPage() {
  const result = useList("durables", { search: param("search"), ...order(), ...paging() });
  return (
    <>
      <PageHeader
        title="Durable subscribers"
        beside={<ViewSelect />}
        about="A durable subscription keeps a topic's messages while its subscriber is offline."
      />
      <Incomplete of={result.data} />
      <Elsewhere noun="subscription" count={({ counts }) => counts.durables} />
      <Card tools={<SearchField label="Search subscriptions" />}>
        <PagedTable
          result={result}
          rowKey={(row) => JSON.stringify([row.broker, row.clientId, row.name])}
          columns={withBroker<Subscription>(columns)}
          empty={<Empty icon="bookmark" title="No durable subscribers" />}
        />
      </Card>
      {hasPeers.value && <Namesakes />}
    </>
  );
}
