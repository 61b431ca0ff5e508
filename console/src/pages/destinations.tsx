// The lists of queues and of topics.

import { askToCreate } from "../actions/destinations";
import { overview } from "../api/live";
import { useQuery } from "../api/query";
import type { DestinationDetail as Destination } from "../api/schema";
import { asking, useVerdicts } from "../api/verdicts";
import { plural } from "../format";
import { destinationHref, param, setParams } from "../route";
import { Action, Badge, Card, Count, Empty, Name, PageHeader } from "../ui/basics";
import { AttentionBadge } from "../ui/findings";
import { loadColumns } from "../ui/load";
import { ReasonCode } from "../ui/reasons";
import { Choice, type Column, order, PagedTable, paging, SearchField } from "../ui/table";

type Figure = {
  [K in keyof Destination]-?: Destination[K] extends number ? K : never;
}[keyof Destination];

const majorFigures = new Set<Figure>(["size", "backlog", "consumers"]);

function figure(label: string, key: Figure, sortable = true): Column<Destination> {
  const sort = sortable ? key : undefined;
  return {
    label,
    kind: "number",
    sort,
    minor: !majorFigures.has(key),
    cell: (row) => <Count n={row[key]} />,
  };
}

const nameColumn: Column<Destination> = {
  label: "Name",
  kind: "main",
  sort: "name",
  cell: (row) => (
    <span class="inline">
      <a href={destinationHref(row.name)}>
        <Name text={row.physicalName} />
      </a>
      {row.kind.startsWith("temp") && <Badge>temporary</Badge>}
      {row.paused && !row.waits.includes("PAUSED") && <ReasonCode code="PAUSED" />}
      {row.waits[0] === asking ? (
        <Badge>{asking}</Badge>
      ) : (
        <AttentionBadge severity={row.attention} code={row.waits[0]} />
      )}
    </span>
  ),
};

const clientColumns = [
  figure("Consumers", "consumers"),
  figure("Bridges", "networkConsumers", false),
  figure("Producers", "producers"),
  figure("Enqueued", "enqueued"),
];

const queueColumns: Column<Destination>[] = [
  nameColumn,
  figure("Messages", "size"),
  figure("In flight", "inFlight"),
  ...loadColumns,
  ...clientColumns,
];

const topicColumns: Column<Destination>[] = [
  nameColumn,
  figure("Backlog", "backlog"),
  ...loadColumns,
  figure("Durables", "durables", false),
  ...clientColumns,
];

const isUnconsumed = (row: Destination) => !!row.attention && row.consumers === 0;

/** useDestinations puts the network's cause first among the reasons of a row. */
function useDestinations(kind: string) {
  const result = useQuery("destinations", {
    kind: [kind, `temp-${kind}`],
    search: param("search"),
    filter: param("filter"),
    advisories: param("advisories") !== "",
    ...order(),
    ...paging(),
  });
  const verdictOn = useVerdicts(!!result.data?.items.some(isUnconsumed));
  if (!result.data) return result;
  const items = result.data.items.map((row) => {
    const verdict = isUnconsumed(row) ? verdictOn(row.name) : undefined;
    const code = verdict === asking ? asking : verdict?.reason;
    return code ? { ...row, waits: [code, ...row.waits] } : row;
  });
  return { ...result, data: { ...result.data, items } };
}

export function QueuesPage() {
  const counts = overview.value?.counts;
  const tools = (
    <>
      <SearchField label="Search queues" />
      <Choice
        label="Filter"
        name="filter"
        options={[
          ["", "All"],
          ["nonEmpty", "With messages"],
          ["unconsumed", "Unconsumed"],
          ["empty", "Empty"],
        ]}
      />
    </>
  );
  return (
    <>
      <PageHeader
        title="Queues"
        about={counts && `${plural(counts.queues, "queue")}, ${plural(counts.messages, "message")}`}
      >
        <Action icon="plus" onClick={() => askToCreate("queue")}>
          Create queue
        </Action>
      </PageHeader>
      <Card tools={tools}>
        <PagedTable
          result={useDestinations("queue")}
          columns={queueColumns}
          rowKey={(row) => row.name}
          empty={
            <Empty icon="queue" title="No queues yet">
              A queue appears when a client first uses it.
            </Empty>
          }
        />
      </Card>
    </>
  );
}

export function TopicsPage() {
  const counts = overview.value?.counts;
  const tools = (
    <>
      <SearchField label="Search topics" />
      <label class="checkbox">
        <input
          type="checkbox"
          checked={param("advisories") !== ""}
          onChange={(event) => setParams({ advisories: event.currentTarget.checked, offset: 0 })}
        />
        Advisory topics
      </label>
    </>
  );
  return (
    <>
      <PageHeader title="Topics" about={counts && plural(counts.topics, "topic")}>
        <Action icon="plus" onClick={() => askToCreate("topic")}>
          Create topic
        </Action>
      </PageHeader>
      <Card tools={tools}>
        <PagedTable
          result={useDestinations("topic")}
          columns={topicColumns}
          rowKey={(row) => row.name}
          empty={
            <Empty icon="topic" title="No topics yet">
              A topic appears when a client first uses it.
            </Empty>
          }
        />
      </Card>
    </>
  );
}
