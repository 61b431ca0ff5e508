// The front page of a network: the live map with its panel, or the overview of a cluster.

import { useEffect, useMemo } from "preact/hooks";
import { network, networkAtMs, streaming } from "../api/live";
import { everySurvey, useQuery } from "../api/query";
import { clock, compact, count, plural, rate, shortName } from "../format";
import { AttentionPanel, Findings } from "../map/attention";
import { BrokerPanel, GroupPanel, LinkPanel, QueuePanel } from "../map/details";
import { type Graph, graphOf, isMesh, isUp, narrow } from "../map/graph";
import { fold } from "../map/groups";
import { NetworkMap } from "../map/map";
import { go, href, param } from "../route";
import { loading, Name, PageHeader, Stat } from "../ui/basics";
import { Choice } from "../ui/table";
import { ClusterHistory, useHistories } from "./cluster";
import { NetworkMachines } from "./machines";

const sum = (numbers: number[]) => numbers.reduce((total, n) => total + n, 0);

function Totals({ graph }: { graph: Graph }) {
  const bridges = graph.links.flatMap((link) => link.bridges);
  const up = bridges.filter(isUp).length;
  const lanes = graph.links.flatMap((link) => link.lanes);
  const messages = sum(graph.brokers.map(({ report }) => report?.counts.messages ?? 0));
  const known = graph.brokers.filter((b) => b.kind !== "unknown");
  const present = known.filter((b) => !b.absent).length;
  const isPartial = graph.brokers.some(({ report }) => !report);
  return (
    <dl class="totals">
      <Stat
        label="Brokers"
        value={
          present < known.length ? `${count(present)} of ${count(known.length)}` : count(present)
        }
        tone={present < known.length ? "bad" : undefined}
      />
      <Stat
        label="Bridges up"
        value={`${count(up)} of ${count(bridges.length)}`}
        tone={up < bridges.length ? "warn" : undefined}
      />
      <Stat label="Forwarded" value={rate(sum(lanes.map((lane) => lane.flow.perSecond)))} />
      <Stat label="In queues" value={`${isPartial ? "at least " : ""}${compact(messages)}`} />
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
  const located = useQuery("locate", queue ? { destination: queue } : null, everySurvey);
  // The answer about the previous queue must not pass for this one's.
  const stale = located.data && shortName(located.data.destination) !== shortName(queue);
  const result: typeof located = !queue || stale ? {} : located;
  const [selected, location] = [param("broker"), result.data];
  const folded = useMemo(
    () => fold(location ? narrow(graph, location) : graph, selected, location),
    [graph, selected, location],
  );
  const broker = graph.brokers.find(({ name }) => name === selected);
  const link = graph.links.find(({ key }) => key === param("link"));
  // The link of a group stands for the group.
  const { a, b } = folded.links.find(({ key }) => key === param("link")) ?? {};
  const group = folded.brokers.find(
    ({ name, members }) => members && [selected, a, b].includes(name),
  );
  // The groups about a destination exist only while it is selected.
  const isGroup = (name?: string) => folded.brokers.some((x) => x.members && x.name === name);

  let panel = <AttentionPanel graph={graph} members={folded.members} />;
  if (queue && !group) panel = <QueuePanel name={queue} result={result} />;
  else if (group) panel = <GroupPanel group={group} />;
  else if (broker) panel = <BrokerPanel broker={broker} graph={graph} />;
  else if (link) panel = <LinkPanel link={link} />;

  return (
    <div class="workspace">
      <div class="card map-card">
        <NetworkMap
          graph={folded}
          selection={{ broker: selected, link: param("link"), location }}
          onSelect={(what) =>
            go(href("", { ...what, ...(isGroup(what.broker) && { queue }), view: "map" }))
          }
        />
        {queue && (
          <div class="map-note scope">
            Messages and consumers of <Name text={shortName(queue)} />
          </div>
        )}
        {folded.members.length > 0 && !queue && (
          <div class="map-note age">
            As of {clock(networkAtMs.value)}
            {graph.unanswered.size > 0 &&
              `, without figures from ${plural(graph.unanswered.size, "broker")}`}
          </div>
        )}
        {graph.links.length > 0 && !queue && legend}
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
  const isCluster = !!graph && isMesh(graph);
  const views: [string, string][] = [
    isCluster ? ["overview", "Overview"] : ["machines", "Machines"],
    ["map", "Map"],
  ];
  if (!isCluster) views.reverse();
  const hasSelection = ["queue", "broker", "link", "search"].some(param);
  const view = param("view") || (isCluster && !hasSelection ? "overview" : "map");
  const choice = <Choice label="View" name="view" options={views} initial={view} />;
  const histories = useHistories(view === "overview" ? (graph?.brokers ?? []) : []);
  return (
    <div class="network">
      <PageHeader title="Network" beside={choice}>
        {graph && <Totals graph={graph} />}
      </PageHeader>
      {!current && loading}
      {graph && view === "overview" && <Findings asCard />}
      {current && view !== "map" && <NetworkMachines of={current} histories={histories} />}
      {graph && view === "overview" && (
        <ClusterHistory brokers={graph.brokers} histories={histories} />
      )}
      {graph && view === "map" && <Workspace graph={graph} />}
    </div>
  );
}
