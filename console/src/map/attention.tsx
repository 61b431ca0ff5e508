// The panel beside the map while nothing is selected: what needs attention, and a search.

import { brokerName } from "../api/live";
import { everySurvey, useQuery } from "../api/query";
import { plural, shortName } from "../format";
import { href, param } from "../route";
import { loading } from "../ui/basics";
import { FindingList } from "../ui/finding";
import { SearchField } from "../ui/table";
import { brokerRow } from "./details";
import type { Graph } from "./graph";
import { isProblem, type Member } from "./groups";
import { type PlacedQueue, queueRow, Row, Section } from "./panel";

/** useQueues adds this broker's matching queues to the few that each broker reports. */
function useQueues(graph: Graph, search: string): PlacedQueue[] {
  const params = { kind: ["queue"], search, sort: "size", descending: true, limit: 20 };
  const found = useQuery("destinations", search ? params : null, 5000).data?.items;
  const local = (search && found) || [];
  const all = [
    ...local.map((queue) => ({ ...queue, broker: brokerName.value })),
    ...graph.brokers.flatMap(({ name, report }) =>
      (report?.busiest ?? []).map((queue) => ({ ...queue, broker: name })),
    ),
  ];
  return [...new Map(all.map((queue) => [`${queue.broker} ${queue.name}`, queue])).values()];
}

function Matches(props: Props & { queues: PlacedQueue[]; search: string }) {
  const { graph, members, queues, search } = props;
  const matches = ({ name }: { name: string }) =>
    shortName(name).toLowerCase().includes(search.toLowerCase());
  const byName = new Map(members.map((member) => [member.name, member]));
  const brokers = graph.brokers
    .filter(matches)
    .map((broker) => brokerRow(byName.get(broker.name) ?? broker));
  const anywhere = (
    <Row to={href("", { queue: search })} tone="plain" title={search} note="Ask every broker" />
  );
  return (
    <>
      <Section title="Brokers" rows={brokers} />
      <Section title="Queues" rows={queues.filter(matches).map(queueRow)} />
      <Section title="By exact name" rows={[anywhere]} />
    </>
  );
}

/** A row names at most this many of a queue's brokers. */
const maxNamed = 5;

/** oneRowEach joins the queues of one name, in an order that does not change with the traffic. */
function oneRowEach(queues: PlacedQueue[]): PlacedQueue[] {
  const byName = new Map<string, { queue: PlacedQueue; brokers: string[] }>();
  for (const queue of queues) {
    const { queue: before, brokers = [] } = byName.get(queue.name) ?? {};
    brokers.push(queue.broker);
    const size = queue.size + (before?.size ?? 0);
    byName.set(queue.name, { queue: { ...queue, size }, brokers });
  }
  return [...byName.values()]
    .map(({ queue, brokers }) => ({
      ...queue,
      broker: brokers.length > maxNamed ? plural(brokers.length, "broker") : brokers.join(", "),
    }))
    .toSorted((x, y) => x.name.localeCompare(y.name));
}

/** Findings lists each cause of the network once. */
export function Findings({ asCard }: { asCard?: boolean }) {
  const attention = useQuery("attention", {}, everySurvey).data;
  if (!attention) return loading;
  return <FindingList of={attention.byCause ?? attention} onMap asCard={asCard} />;
}

function Summary({ members, queues }: Props & { queues: PlacedQueue[] }) {
  // One of many brokers also gets a row, because the map has no card for each.
  const troubled = members.filter(({ condition }) => isProblem(condition));
  const flagged = new Set(queues.filter(({ attention }) => attention).map(({ name }) => name));
  const inUse = new Set(queues.flatMap((q) => (q.size || q.consumers ? [q.name] : [])));
  const isBusy = ({ name }: PlacedQueue) => inUse.has(name);
  const active = oneRowEach(queues.filter(({ name }) => !flagged.has(name)));
  // Of thousands of queues, the first few by name would say nothing.
  if (members.length > 0) active.sort((x, y) => y.size - x.size);
  else active.sort((x, y) => Number(isBusy(y)) - Number(isBusy(x)));
  return (
    <>
      <Findings />
      <Section title="Brokers that need attention" rows={troubled.map(brokerRow)} />
      <Section title="Busiest queues" rows={active.map(queueRow)} />
    </>
  );
}

interface Props {
  graph: Graph;
  members: Member[];
}

export function AttentionPanel({ graph, members }: Props) {
  const search = param("search").trim();
  const queues = useQueues(graph, search);
  return (
    <>
      <SearchField label="Find a queue or broker" />
      {search ? (
        <Matches graph={graph} members={members} queues={queues} search={search} />
      ) : (
        <Summary graph={graph} members={members} queues={queues} />
      )}
    </>
  );
}
