// The panel beside the map while nothing is selected: what needs attention, and a search.

import { brokerName } from "../api/live";
import { useQuery } from "../api/query";
import { shortName } from "../format";
import { href, param } from "../route";
import { Notice } from "../ui/basics";
import { SearchField } from "../ui/table";
import { faceOf } from "./broker";
import { type Graph, inTrouble, kindText } from "./graph";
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

function Matches({ graph, queues, search }: Props & { queues: PlacedQueue[]; search: string }) {
  const matches = ({ name }: { name: string }) =>
    shortName(name).toLowerCase().includes(search.toLowerCase());
  const brokers = graph.brokers
    .filter(matches)
    .map((broker) => (
      <Row
        key={broker.name}
        to={href("", { broker: broker.name })}
        tone={faceOf(broker).tone}
        title={broker.name}
        note={kindText(broker)}
      />
    ));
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

function Summary({ graph, queues }: Props & { queues: PlacedQueue[] }) {
  const stuck = queues.filter(isStuck).toSorted((x, y) => y.size - x.size);
  const lanes = graph.links.flatMap((link) => link.lanes.filter(inTrouble));
  // A bridge's problem is already in the list as its lane.
  const problems = graph.brokers.flatMap(({ name, report }) =>
    (report?.problems ?? [])
      .filter(({ part }) => part !== "bridge")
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

  // The other queues get one row each, in an order that does not change with the traffic.
  const others = new Map<string, PlacedQueue>();
  for (const queue of queues) {
    if (stuck.some(({ name }) => name === queue.name)) continue;
    const { size = 0, broker } = others.get(queue.name) ?? {};
    const where = broker ? `${broker}, ${queue.broker}` : queue.broker;
    others.set(queue.name, { ...queue, size: size + queue.size, broker: where });
  }
  const active = [...others.values()].toSorted((x, y) => x.name.localeCompare(y.name));

  return (
    <>
      {stuck.length + lanes.length + problems.length === 0 && (
        <Notice tone="good">No stuck queue or blocked bridge is reported.</Notice>
      )}
      <Section title="Brokers that need attention" rows={problems} />
      <Section title="Queues that need attention" rows={stuck.map(queueRow)} />
      <Section title="Bridges that need attention" rows={lanes.map(laneRow)} />
      <Section title="Busiest queues" rows={active.map(queueRow)} />
    </>
  );
}

interface Props {
  graph: Graph;
}

export function AttentionPanel({ graph }: Props) {
  const search = param("search").trim();
  const queues = useQueues(graph, search);
  return (
    <>
      <SearchField label="Find a queue or broker" />
      {search ? (
        <Matches graph={graph} queues={queues} search={search} />
      ) : (
        <Summary graph={graph} queues={queues} />
      )}
    </>
  );
}
