// The network as the map draws it: one link for each pair of brokers, with a lane for each direction.

import type { Flow, Location, Map as NetworkMap, MapBridge, MapBroker } from "../api/schema";
import { compact, duration, rate, words } from "../format";

/** Lane joins the bridges that forward from one broker to another. */
export interface Lane {
  from: string;
  to: string;
  /** state is "unknown" while the map is about one destination, because rates are per bridge. */
  state: "idle" | "flowing" | "blocked" | "down" | "stopped" | "unknown";
  flow: Flow;
  /** trouble is the reason code, or the state of a bridge that is not running. */
  trouble: string;
}

export interface Link {
  /** a sorts before b. */
  a: string;
  b: string;
  key: string;
  lanes: Lane[];
  bridges: MapBridge[];
}

export interface Graph {
  brokers: MapBroker[];
  links: Link[];
  /** unanswered says, by name, why a Hopwire broker has sent no report. */
  unanswered: Map<string, string>;
}

export const isUp = (bridge: { state: string }) => ["RUNNING", "DEGRADED"].includes(bridge.state);

export const inTrouble = (lane: Lane) => lane.state === "blocked" || lane.state === "down";

export const linkKey = (x: string, y: string) => JSON.stringify([x, y].toSorted());

function laneOf(bridge: MapBridge, from: string, to: string, flow: Flow): Lane {
  const ends = { from, to, flow };
  if (!isUp(bridge)) {
    const state = bridge.state === "STOPPED" && !bridge.error ? "stopped" : "down";
    return { ...ends, state, trouble: bridge.state === "BACKOFF" ? "down" : words(bridge.state) };
  }
  if (flow.blocked) return { ...ends, state: "blocked", trouble: flow.blocked };
  return { ...ends, state: flow.perSecond > 0 ? "flowing" : "idle", trouble: "" };
}

export function lanesOf(bridge: MapBridge): Lane[] {
  const out = laneOf(bridge, bridge.from, bridge.to, bridge.out);
  return bridge.duplex ? [out, laneOf(bridge, bridge.to, bridge.from, bridge.back)] : [out];
}

const severity = ["stopped", "idle", "flowing", "blocked", "down"];

/** join adds up two lanes of one direction. The result has the more serious state. */
function join(x: Lane, y: Lane): Lane {
  const worse = severity.indexOf(y.state) > severity.indexOf(x.state) ? y : x;
  const flow = {
    ...worse.flow,
    perSecond: x.flow.perSecond + y.flow.perSecond,
    backlog: x.flow.backlog + y.flow.backlog,
    lagMs: Math.max(x.flow.lagMs, y.flow.lagMs),
  };
  return { ...worse, flow };
}

export function addLane({ lanes }: Link, lane: Lane) {
  const at = lanes.findIndex((other) => other.from === lane.from);
  const same = lanes[at];
  if (same) lanes[at] = join(same, lane);
  else lanes.push(lane);
}

export function graphOf(network: NetworkMap): Graph {
  const links = new Map<string, Link>();
  for (const bridge of network.bridges) {
    if (bridge.from === bridge.to) continue;
    const [a, b] = bridge.from < bridge.to ? [bridge.from, bridge.to] : [bridge.to, bridge.from];
    const key = linkKey(a, b);
    const link = links.get(key) ?? { a, b, key, lanes: [], bridges: [] };
    links.set(key, link);
    link.bridges.push(bridge);
    for (const lane of lanesOf(bridge)) addLane(link, lane);
  }
  const unanswered = new Map(network.unanswered.map(({ broker, why }) => [broker, why]));
  return { brokers: network.brokers, links: [...links.values()], unanswered };
}

export function neighboursOf(graph: Graph): Map<string, string[]> {
  const neighbours = new Map(graph.brokers.map(({ name }) => [name, [] as string[]]));
  for (const { a, b } of graph.links) {
    neighbours.get(a)?.push(b);
    neighbours.get(b)?.push(a);
  }
  return neighbours;
}

/**
 * isMesh reports whether three or more Hopwire brokers are each linked with all others. Of a broker
 * that does not answer, only some links are known, and two suffice to tell it from a spoke.
 */
export function isMesh(graph: Graph): boolean {
  const { brokers } = graph;
  if (brokers.length < 3 || brokers.some(({ kind }) => kind === "activemq")) return false;
  const neighbours = neighboursOf(graph);
  const answering = new Set(brokers.flatMap(({ name, asked }) => (asked ? [name] : [])));
  const isMember = ({ name, kind, asked }: MapBroker) => {
    const linked = neighbours.get(name)?.filter((other) => answering.has(other)).length ?? 0;
    return asked ? linked === answering.size - 1 : linked >= 2 || kind === "unknown";
  };
  return answering.size > 1 && brokers.every(isMember);
}

/** isRing reports whether a mesh is so large that the map leaves out its idle links. */
export const isRing = (graph: Graph) => graph.brokers.length > 3 && isMesh(graph);

/** busyLinks returns the lanes on which messages flow, and those that have failed. */
export const busyLinks = (links: Link[]): Link[] =>
  links
    .map((link) => ({
      ...link,
      lanes: link.lanes.filter(({ state }) => state !== "idle" && state !== "unknown"),
    }))
    .filter(({ lanes }) => lanes.length > 0);

/** narrow returns the graph as it is for one destination: only what stops its messages is marked. */
export function narrow(graph: Graph, { brokers, cause }: Location): Graph {
  const ways = brokers.find(({ broker }) => broker === cause?.broker)?.explanation?.ways ?? [];
  const stopped = new Set(ways.filter((way) => way.reason === cause?.reason).map((w) => w.peer));
  const flow = { perSecond: 0, backlog: 0, lagMs: 0 };
  const narrowed = (lane: Lane): Lane => {
    if (lane.trouble) return lane;
    return cause && stopped.has(lane.to) && lane.from === cause.broker
      ? { ...lane, flow, state: "blocked", trouble: cause.reason }
      : { ...lane, flow, state: "unknown" };
  };
  return { ...graph, links: graph.links.map((l) => ({ ...l, lanes: l.lanes.map(narrowed) })) };
}

/** A shorter lag is the normal time of a confirmation, and would only make the label flicker. */
const notableLagMs = 500;

/** laneText is the label of a lane. */
export function laneText({ state, trouble, flow }: Lane): string {
  if (trouble) return flow.backlog ? `${trouble} · ${compact(flow.backlog)}` : trouble;
  if (flow.lagMs >= notableLagMs) return `${rate(flow.perSecond)} · lag ${duration(flow.lagMs)}`;
  return state === "idle" ? "idle" : rate(flow.perSecond);
}

export function kindText({ kind }: MapBroker): string {
  return kind === "hopwire" ? "Hopwire" : kind === "activemq" ? "ActiveMQ" : "Never reached";
}
