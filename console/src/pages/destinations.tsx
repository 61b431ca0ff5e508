// The lists of queues and of topics.

import { askToCreate } from "../actions/destinations";
import { type Coverage, isPartial, listOfNames } from "../api/coverage";
import { type Destination, type DestinationList, useDestinationList } from "../api/lists";
import { overview, session } from "../api/live";
import { mayAct } from "../api/permissions";
import { asking, useVerdicts } from "../api/verdicts";
import { plural } from "../format";
import { destinationHref, param, setParams } from "../route";
import { Action, Badge, Card, Count, Empty, Name, none, PageHeader } from "../ui/basics";
import { AttentionBadge } from "../ui/findings";
import { loadColumns } from "../ui/load";
import { ReasonCode } from "../ui/reasons";
import { Choice, type Column, order, PagedTable, paging, SearchField } from "../ui/table";
import { atLeast, Elsewhere, Incomplete, ViewSelect } from "../ui/view";
import { showsAll, view } from "../view";
import { largestFirst } from "./parts";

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
      <a href={destinationHref(row.name, param("at"))}>
        <Name text={row.physicalName} />
      </a>
      {row.kind.startsWith("temp") && <Badge>temporary</Badge>}
      {row.paused && !row.waits.includes("PAUSED") && <ReasonCode code="PAUSED" />}
      {row.partlyPaused && <Badge tone="warn">partly paused</Badge>}
      {row.waits[0] === asking ? (
        <Badge>{asking}</Badge>
      ) : (
        <AttentionBadge severity={row.attention} code={row.waits[0]} />
      )}
    </span>
  ),
};

/** holdersColumn names the broker that has the most messages, and counts the others with some. */
const holdersColumn: Column<Destination> = {
  label: "Where",
  kind: "time",
  cell: ({ parts = [] }) => {
    const holders = largestFirst(parts).filter(({ backlog }) => backlog > 0);
    const [first, ...others] = holders;
    if (!first) return none;
    return (
      <span title={listOfNames(holders.map(({ broker, backlog }) => `${broker}: ${backlog}`))}>
        <Name text={first.broker} />
        {others.length > 0 && <span class="muted"> +{others.length}</span>}
      </span>
    );
  },
};

/** In the sums of all brokers, a message counts at each hop, and bridges lead to each other. */
const ofOneBroker = new Set(["Bridges", "Enqueued"]);

function inView(columns: Column<Destination>[]): Column<Destination>[] {
  if (!showsAll.value) return columns;
  return columns.filter(({ label }) => !ofOneBroker.has(label)).toSpliced(2, 0, holdersColumn);
}

/** summaryOf describes a list of all brokers or of another broker, after its search and filter. */
function summaryOf(list: DestinationList | undefined, noun: "queue" | "topic"): string {
  if (!list) return "";
  const hasMessages = noun === "queue" && list.messages !== undefined;
  const messages = hasMessages ? `, ${plural(list.messages ?? 0, "message")}` : "";
  return atLeast(list) + plural(list.total, noun) + messages;
}

function SumsNote({ of }: { of: DestinationList | undefined }) {
  if (!showsAll.value || !of?.total) return null;
  return (
    <p class="footnote">
      The figures are sums. In and Out count a forwarded message on each broker that it passes.
    </p>
  );
}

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

/** needsVerdict reports whether the brokers' own reason for a row may not be the real cause. */
function needsVerdict(
  { attention, consumers, parts, waits }: Destination,
  list: Coverage,
): boolean {
  if (!attention) return false;
  if (!parts) return consumers === 0;
  // If all brokers have answered and none has a consumer, then that is the cause.
  return waits[0] === "NO_CONSUMER" && (consumers > 0 || isPartial(list));
}

const holderOf = ({ parts }: Destination) => parts && largestFirst(parts)[0]?.broker;

/** useDestinations puts the network's cause first among the reasons of a row. */
function useDestinations(kind: string) {
  const result = useDestinationList({
    kind: [kind, `temp-${kind}`],
    search: param("search"),
    filter: param("filter"),
    advisories: param("advisories") !== "",
    own: param("own") !== "",
    ...order(),
    ...paging(),
  });
  const isUnclear = (row: Destination) => needsVerdict(row, result.data ?? {});
  const verdictOn = useVerdicts(!!result.data?.items.some(isUnclear));
  if (!result.data) return result;
  const items = result.data.items.map((row) => {
    const verdict = isUnclear(row) ? verdictOn(row.name, holderOf(row)) : undefined;
    const code = verdict === asking ? asking : verdict?.reason;
    return code ? { ...row, waits: [code, ...row.waits] } : row;
  });
  return { ...result, data: { ...result.data, items } };
}

/** OnlyOwn leaves out the destinations that the operator may neither read nor write. */
function OnlyOwn() {
  if (!session.value?.limited) return null;
  return (
    <label class="checkbox">
      <input
        type="checkbox"
        checked={param("own") !== ""}
        onChange={(event) => setParams({ own: event.currentTarget.checked, offset: 0 })}
      />
      Only mine
    </label>
  );
}

export function QueuesPage() {
  const result = useDestinations("queue");
  const counts = overview.value?.counts;
  const own = counts && `${plural(counts.queues, "queue")}, ${plural(counts.messages, "message")}`;
  const tools = (
    <>
      <SearchField label="Search queues" />
      <OnlyOwn />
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
        beside={<ViewSelect />}
        about={view.value ? summaryOf(result.data, "queue") : own}
      >
        <Action allowed={mayAct.value} icon="plus" onClick={() => askToCreate("queue")}>
          Create queue
        </Action>
      </PageHeader>
      <Incomplete of={result.data} />
      <Elsewhere noun="message" count={(report) => report.counts.messages} />
      <Card tools={tools}>
        <PagedTable
          result={result}
          columns={inView(queueColumns)}
          rowKey={(row) => row.name}
          empty={
            <Empty icon="queue" title="No queues yet">
              A queue appears when a client first uses it.
            </Empty>
          }
        />
        <SumsNote of={result.data} />
      </Card>
    </>
  );
}

export function TopicsPage() {
  const result = useDestinations("topic");
  const own = plural(overview.value?.counts.topics ?? 0, "topic");
  const tools = (
    <>
      <SearchField label="Search topics" />
      <OnlyOwn />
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
      <PageHeader
        title="Topics"
        beside={<ViewSelect />}
        about={view.value ? summaryOf(result.data, "topic") : own}
      >
        <Action allowed={mayAct.value} icon="plus" onClick={() => askToCreate("topic")}>
          Create topic
        </Action>
      </PageHeader>
      <Incomplete of={result.data} />
      <Elsewhere noun="topic" count={({ counts }) => counts.topics} />
      <Card tools={tools}>
        <PagedTable
          result={result}
          columns={inView(topicColumns)}
          rowKey={(row) => row.name}
          empty={
            <Empty icon="topic" title="No topics yet">
              A topic appears when a client first uses it.
            </Empty>
          }
        />
        <SumsNote of={result.data} />
      </Card>
    </>
  );
}
