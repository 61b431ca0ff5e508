// The panel beside the map while nothing is selected: what needs attention, and a search.

import { brokerName } from "../api/live";
import { useQuery } from "../api/query";
import { plural, shortName } from "../format";
import { href, param } from "../route";
import { Notice } from "../ui/basics";
import { SearchField } from "../ui/table";
import { brokerRow } from "./details";
import { type Graph, inTrouble } from "./graph";
import { isProblem, type Member } from "./groups";
import { isStuck, laneRow, type PlacedQueue, queueRow, Row, Section } from "./panel";

/** useQueues adds this broker's matching queues to the few that each broker reports. */
function useQueues(graph: Graph, search: string): PlacedQueue[] {
  const filter = search ? undefined : "unconsumed";
  const params = { kind: ["queue"], search, filter, sort: "size", descending: true, limit: 20 };
  const local = useQuery("destinations", params, 5000).data?.items ?? [];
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

function Summary({ graph, members, queues }: Props & { queues: PlacedQueue[] }) {
  const stuck = queues.filter(isStuck).toSorted((x, y) => y.size - x.size);
  // One of many brokers gets a single row, whatever its problems.
  const troubled = members.filter(({ condition }) => isProblem(condition));
  const listed = new Set(troubled.map(({ name }) => name));
  const lanes = graph.links
    .filter(({ a, b }) => !listed.has(a) && !listed.has(b))
    .flatMap((link) => link.lanes.filter(inTrouble));
  // A bridge's problem is already in the list as its lane.
  const problems = graph.brokers.flatMap(({ name, report }) =>
    (report?.problems ?? [])
      .filter(({ part }) => part !== "bridge" && !listed.has(name))
      .map(({ part, text }) => (
        <Row
          key={name + text}
          to={href("", { broker: name })}
          tone="bad"
          title={name}
          note={`${part}: ${text}`}
        />
      )),
  );

  const stuckNames = new Set(stuck.map(({ name }) => name));
  const active = oneRowEach(queues.filter(({ name }) => !stuckNames.has(name)));
  // Of thousands of queues, the first few by name would say nothing.
  if (members.length > 0) active.sort((x, y) => y.size - x.size);

  return (
    <>
      {stuck.length + lanes.length + problems.length + troubled.length === 0 && (
        <Notice tone="good">No stuck queue or blocked bridge is reported.</Notice>
      )}
      <Section
        title="Brokers that need attention"
        rows={[...problems, ...troubled.map(brokerRow)]}
      />
      <Section title="Queues that need attention" rows={stuck.map(queueRow)} />
      <Section title="Bridges that need attention" rows={lanes.map(laneRow)} />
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
