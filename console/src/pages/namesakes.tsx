// The durable subscriptions that exist on several brokers.

import { useState } from "preact/hooks";
import { type Answer, post } from "../api/client";
import { useQuery } from "../api/query";
import { duration, plural } from "../format";
import { param } from "../route";
import { Action, Button, Card, Count, Empty, Loaded, Name } from "../ui/basics";
import { ask } from "../ui/dialog";
import { type Column, Pager, pageSize, paging, Table } from "../ui/table";
import { Incomplete } from "../ui/view";

type Namesake = Answer<"all/namesakes">["items"][number];

function askToDelete({ clientId, name, broker }: Namesake) {
  ask({
    title: `Delete subscription ${name} of ${clientId} on ${broker}?`,
    body: (
      <p>
        It is deleted only if a subscription that was used later has consumed all of its messages.
        The client id may belong to another site, whose subscriber then misses all further messages.
      </p>
    ),
    confirm: "Delete subscription",
    danger: true,
    async run() {
      const result = await post("all/durables/delete", { clientId, name, brokers: [broker] });
      const [part] = result.brokers;
      if (part?.removed) return `Deleted ${name} with ${plural(part.removed.dropped, "message")}.`;
      throw new Error(`Not deleted: ${part?.refusal ?? result.unanswered[0]?.why}.`);
    },
  });
}

function lastUse({ connected, unusedMs, unusedAtLeast }: Namesake): string {
  if (connected) return "connected";
  return `${unusedAtLeast ? "over " : ""}${duration(unusedMs)} ago`;
}

const columns: Column<Namesake>[] = [
  {
    label: "Subscription",
    kind: "main",
    cell: (row) => (
      <>
        <Name text={row.name} />
        <small>
          <Name text={row.clientId} />
        </small>
      </>
    ),
  },
  { label: "Broker", cell: (row) => <Name text={row.broker} /> },
  { label: "Last used", cell: lastUse },
  { label: "Messages", kind: "number", cell: (row) => <Count n={row.size} /> },
  { label: "Consumed nowhere", kind: "number", cell: (row) => <Count n={row.unconsumed} /> },
  { label: "Unknown", kind: "number", cell: (row) => <Count n={row.unknown} /> },
  {
    label: "Actions",
    kind: "actions",
    cell: (row) =>
      !row.lastUsed && (
        <Action kind="danger" onClick={() => askToDelete(row)}>
          Delete here
        </Action>
      ),
  },
];

const offsetName = "namesakes";

/** Namesakes asks only on request, because the brokers read the listed backlogs for it. */
export function Namesakes() {
  const [isWanted, setWanted] = useState(false);
  const { offset, limit } = paging(offsetName);
  const query = { search: param("search"), offset, limit };
  const result = useQuery("all/namesakes", isWanted ? query : null, 0);
  return (
    <Card
      title="Subscriptions on several brokers"
      tools={!isWanted && <Button onClick={() => setWanted(true)}>Compare them</Button>}
    >
      <Incomplete of={result.data} />
      {isWanted && (
        <Loaded result={result}>
          {({ items, total }) =>
            items.length === 0 ? (
              <Empty icon="bookmark" title="No subscription exists on several brokers" />
            ) : (
              <>
                <Table
                  columns={columns}
                  rows={items}
                  rowKey={(row) => JSON.stringify([row.broker, row.clientId, row.name])}
                />
                <Pager
                  name={offsetName}
                  shown={Math.min(pageSize, total - offset)}
                  total={total}
                  more={offset + pageSize < total}
                />
              </>
            )
          }
        </Loaded>
      )}
    </Card>
  );
}
