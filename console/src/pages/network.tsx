// The front page: the live map, and a panel about what is selected on it.

import { useEffect, useMemo } from "preact/hooks";
import { network, streaming } from "../api/live";
import { useQuery } from "../api/query";
import { compact, count, rate, shortName } from "../format";
import { AttentionPanel } from "../map/attention";
import { BrokerPanel, LinkPanel, QueuePanel } from "../map/details";
import { type Graph, graphOf, isUp, narrow } from "../map/graph";
import { NetworkMap } from "../map/map";
import { go, href, param } from "../route";
import { loading, Name, PageHeader, Stat } from "../ui/basics";

const sum = (numbers: number[]) => numbers.reduce((total, n) => total + n, 0);

function Totals({ graph }: { graph: Graph }) {
  const bridges = graph.links.flatMap((link) => link.bridges);
  const up = bridges.filter(isUp).length;
  const lanes = graph.links.flatMap((link) => link.lanes);
  const messages = sum(graph.brokers.map(({ report }) => report?.counts.messages ?? 0));
  return (
    <dl class="totals">
      <Stat
        label="Brokers"
        value={count(graph.brokers.filter((b) => b.kind !== "unknown").length)}
      />
      <Stat
        label="Bridges up"
        value={`${count(up)} of ${count(bridges.length)}`}
        tone={up < bridges.length ? "warn" : undefined}
      />
      <Stat label="Forwarded" value={rate(sum(lanes.map((lane) => lane.flow.perSecond)))} />
      <Stat label="In queues" value={compact(messages)} />
    </dl>
  );
}

const legend = (
  <div class="map-note legend">
    <span class="key flowing">flowing</span>
    <span class="key idle">idle</span>
    <span class="key blocked">blocked</span>
    <span class="key down">down</span>
  </div>
);

function Workspace({ graph }: { graph: Graph }) {
  const queue = param("queue");
  const located = useQuery("locate", queue ? { destination: queue } : null);
  // The answer about the previous queue must not pass for this one's.
  const stale = located.data && shortName(located.data.destination) !== shortName(queue);
  const result = !queue || stale ? {} : located;
  const broker = graph.brokers.find(({ name }) => name === param("broker"));
  const link = graph.links.find(({ key }) => key === param("link"));

  let panel = <AttentionPanel graph={graph} />;
  if (queue) panel = <QueuePanel name={queue} result={result} />;
  else if (broker) panel = <BrokerPanel broker={broker} graph={graph} />;
  else if (link) panel = <LinkPanel link={link} />;

  return (
    <div class="workspace">
      <div class="card map-card">
        <NetworkMap
          graph={result.data ? narrow(graph, result.data) : graph}
          selection={{ broker: param("broker"), link: param("link"), location: result.data }}
          onSelect={(what) => go(href("", what))}
        />
        {queue && (
          <div class="map-note scope">
            Messages and consumers of <Name text={shortName(queue)} />
          </div>
        )}
        {graph.links.length > 0 && !queue && legend}
        {graph.brokers.length === 1 && (
          <p class="map-note alone">
            This broker has no bridges. A <code>networkConnector</code> links it to others.
          </p>
        )}
      </div>
      <aside class="card panel" aria-label="Details">
        {panel}
      </aside>
    </div>
  );
}

export function NetworkPage() {
  useEffect(() => {
    streaming.value = true;
    return () => void (streaming.value = false);
  }, []);
  const current = network.value;
  const graph = useMemo(() => current && graphOf(current), [current]);
  return (
    <div class="network">
      <PageHeader title="Network">{graph && <Totals graph={graph} />}</PageHeader>
      {graph ? <Workspace graph={graph} /> : loading}
    </div>
  );
}
