// Folds a large network for drawing. Many brokers with the same neighbours, such as the spokes of a
// hub, become one card for each condition. A few brokers with a problem keep their own cards.

import type { Location, MapBroker, Whereabouts } from "../api/schema";
import { count } from "../format";
import type { Tone } from "../ui/basics";
import { worstOf } from "../ui/findings";
import { isHeldUp } from "../ui/reasons";
import { addLane, type Graph, type Lane, type Link, linkKey, neighboursOf } from "./graph";

/** Up to this many brokers with the same neighbours are drawn one by one. */
const maxUngrouped = 24;
/** Of the brokers with the same neighbours, at most this many with a problem have their own card. */
const maxSingledOut = 7;
/** A bridge has a backlog if its oldest message has waited this long. */
const backlogLagMs = 10_000;

export interface Condition {
  /** word follows the number of brokers on a group's card. */
  word: string;
  text: string;
  tone: Tone;
}

/** The conditions, the most serious first. A broker has the first that applies. */
const conditions = {
  down: { word: "down", text: "Bridge down", tone: "bad" },
  blocked: { word: "blocked", text: "Bridge blocked", tone: "warn" },
  silent: { word: "unresponsive", text: "No answer", tone: "warn" },
  unhealthy: { word: "unhealthy", text: "Not healthy", tone: "warn" },
  flagged: { word: "flagged", text: "Needs attention", tone: "warn" },
  stuck: { word: "stuck", text: "Stuck messages", tone: "warn" },
  behind: { word: "behind", text: "Backlog on a bridge", tone: "warn" },
  involved: { word: "using it", text: "Messages or clients", tone: "good" },
  stopped: { word: "stopped", text: "Bridge stopped", tone: "plain" },
  activemq: { word: "ActiveMQ", text: "Bridges running", tone: "plain" },
  healthy: { word: "healthy", text: "No problem reported", tone: "good" },
  uninvolved: { word: "others", text: "Not known to use it", tone: "plain" },
} satisfies Record<string, Condition>;

const bySeverity: Condition[] = Object.values(conditions);

export const isProblem = ({ tone }: Condition) => tone === "bad" || tone === "warn";

/** Member is one of many brokers with the same neighbours. */
export interface Member extends MapBroker {
  condition: Condition;
}

/** Shown is a card of the map: a broker, or a group of them. */
export interface Shown extends MapBroker {
  /** condition is set for a Member and for a group. */
  condition?: Condition;
  members?: Member[];
}

export interface Folded extends Graph {
  brokers: Shown[];
  /** members has each broker that is one of many, grouped or not, the most serious first. */
  members: Member[];
}

export const titleOf = ({ name, condition, members }: Shown) =>
  members && condition ? `${count(members.length)} ${condition.word}` : name;

function conditionOf({ kind, report }: MapBroker, lanes: Lane[]): Condition {
  if (lanes.some(({ state }) => state === "down")) return conditions.down;
  if (lanes.some(({ state }) => state === "blocked")) return conditions.blocked;
  if (lanes.every(({ state }) => state === "stopped")) return conditions.stopped;
  if (!report && kind === "hopwire") return conditions.silent;
  if (report?.problems.length) return conditions.unhealthy;
  if (worstOf(report?.attention)) return conditions.flagged;
  if (lanes.some(({ flow }) => flow.lagMs >= backlogLagMs)) return conditions.behind;
  return report ? conditions.healthy : conditions.activemq;
}

/** conditionAt is conditionOf while the map is about one destination. */
function conditionAt(here: Whereabouts | undefined, lanes: Lane[]): Condition {
  if (lanes.some(({ state }) => state === "down")) return conditions.down;
  if (lanes.some(({ state }) => state === "blocked")) return conditions.blocked;
  if (here?.explanation?.rows.some(isHeldUp)) return conditions.stuck;
  const involved = here && here.size + here.consumerCount + here.producers > 0;
  return involved ? conditions.involved : conditions.uninvolved;
}

function append<Key, Item>(lists: Map<Key, Item[]>, key: Key, ...items: Item[]) {
  const list = lists.get(key);
  if (list) list.push(...items);
  else lists.set(key, items);
}

/** crowdsOf returns the large sets of brokers that have the same neighbours, by those. */
function crowdsOf(graph: Graph): [string, MapBroker[]][] {
  const neighbours = neighboursOf(graph);
  const alike = new Map<string, MapBroker[]>();
  for (const broker of graph.brokers) {
    append(alike, JSON.stringify(neighbours.get(broker.name)?.toSorted()), broker);
  }
  return [...alike].filter(([, brokers]) => brokers.length > maxUngrouped);
}

/** cardsOf returns the cards for brokers that have the same neighbours. */
function cardsOf(neighbours: string, members: Member[], selected: string): Shown[] {
  const byCondition = new Map<Condition, Member[]>();
  for (const member of members) append(byCondition, member.condition, member);
  let room = maxSingledOut;
  // The rarest conditions come first, so that an outage of many brokers hides no other problem.
  return [...byCondition]
    .toSorted(([, x], [, y]) => x.length - y.length)
    .flatMap(([condition, all]): Shown[] => {
      const notable = isProblem(condition) || condition === conditions.involved;
      if (notable && all.length <= room) {
        room -= all.length;
        return all;
      }
      const isApart = ({ name, local }: Member) => !!local || name === selected;
      const grouped = all.filter((member) => !isApart(member));
      if (grouped.length < 2) return all;
      const name = `${condition.word} ${neighbours}`;
      const asked = grouped.some((member) => member.asked);
      return [{ name, kind: "group", asked, condition, members: grouped }, ...all.filter(isApart)];
    });
}

/** joinLinks returns the links between cards. cardOf has the group of each grouped broker. */
function joinLinks(links: Link[], cardOf: Map<string, string>): Link[] {
  const card = (name: string) => cardOf.get(name) ?? name;
  const joined = new Map<string, Link>();
  for (const link of links) {
    const [a = "", b = ""] = [card(link.a), card(link.b)].toSorted();
    const key = linkKey(a, b);
    const into = joined.get(key) ?? { a, b, key, lanes: [], bridges: [] };
    joined.set(key, into);
    into.bridges.push(...link.bridges);
    for (const lane of link.lanes) {
      addLane(into, { ...lane, from: card(lane.from), to: card(lane.to) });
    }
  }
  return [...joined.values()];
}

/** fold returns the graph to draw. The local and the selected broker always have their own card. */
export function fold(graph: Graph, selected: string, location?: Location): Folded {
  const crowds = crowdsOf(graph);
  if (crowds.length === 0) return { ...graph, members: [] };
  const lanes = new Map<string, Lane[]>();
  for (const link of graph.links) {
    for (const name of [link.a, link.b]) append(lanes, name, ...link.lanes);
  }
  const whereabouts = new Map(location?.brokers.map((here) => [here.broker, here]));
  const unanswered = new Set(location?.unanswered.map(({ broker }) => broker));
  const memberOf = (broker: MapBroker): Member => {
    const own = lanes.get(broker.name) ?? [];
    const here = whereabouts.get(broker.name);
    if (!location) return { ...broker, condition: conditionOf(broker, own) };
    const asked = broker.asked && !unanswered.has(broker.name);
    return { ...broker, asked, condition: conditionAt(here, own) };
  };
  const sets = crowds.map(([neighbours, all]) => ({ neighbours, all: all.map(memberOf) }));
  const cards = sets.flatMap(({ neighbours, all }) => cardsOf(neighbours, all, selected));
  const cardOf = new Map(
    cards.flatMap(({ name, members = [] }) => members.map((member) => [member.name, name])),
  );
  const members = sets
    .flatMap(({ all }) => all)
    .toSorted((x, y) => bySeverity.indexOf(x.condition) - bySeverity.indexOf(y.condition));
  const crowded = new Set(members.map(({ name }) => name));
  return {
    ...graph,
    brokers: [...graph.brokers.filter(({ name }) => !crowded.has(name)), ...cards],
    links: joinLinks(graph.links, cardOf),
    members,
  };
}
