// Places the brokers of the map. The result depends only on the input, and a broker that has a
// place keeps it, so the map does not move when the numbers or the neighbours change.

import {
  forceCollide,
  forceLink,
  forceManyBody,
  forceSimulation,
  forceX,
  forceY,
  type SimulationNodeDatum,
} from "d3-force";
import { type Graph, neighboursOf } from "./graph";
import type { Folded } from "./groups";

export interface Point {
  x: number;
  y: number;
}

export type Places = ReadonlyMap<string, Point>;

/** The size of a broker's card. */
export const card = { width: 176, height: 100 };

const linkLength = 225;
/** Cards are wide, so a level link needs more room than an upright one. A phone has none to give. */
const stretchFor = (aspect: number) => (aspect < 0.9 ? { x: 0.75, y: 1.2 } : { x: 1.3, y: 1 });
/** A hub with more spokes than this has them in a spiral, which needs no simulation. */
const fewSpokes = 10;
const spiralStep = 130;
const cell = { width: 390, height: 230 };
const goldenAngle = Math.PI * (3 - Math.sqrt(5));

const spiralRadius = (index: number) => spiralStep * Math.sqrt(index + 6);

interface Node extends SimulationNodeDatum {
  x: number;
  y: number;
  name: string;
}

/** hubsOf returns the large hubs, each with the brokers that are linked to nothing else. */
function hubsOf(neighbours: Map<string, string[]>, folded: Set<string>): Map<string, string[]> {
  const hubs = new Map<string, string[]>();
  for (const [name, others] of neighbours) {
    const spokes = others.filter((other) => neighbours.get(other)?.length === 1);
    const large = spokes.length > fewSpokes || spokes.some((spoke) => folded.has(spoke));
    if (large && !folded.has(name)) hubs.set(name, spokes);
  }
  return hubs;
}

/**
 * startingNodes pins the brokers that have a place. The others start near a neighbour, in
 * breadth-first order, which leaves the simulation few crossings to undo. spin is the angle
 * between two successive ones.
 */
function startingNodes(
  names: Set<string>,
  neighbours: Map<string, string[]>,
  known: Places,
  spin: number,
) {
  const nodes = new Map<string, Node>();
  for (const name of names) {
    const at = known.get(name);
    if (at) nodes.set(name, { name, ...at, fx: at.x, fy: at.y });
  }
  const add = (name: string, near: Point) => {
    const angle = nodes.size * spin;
    const outward = { x: near.x * 1.2, y: near.y * 1.2 };
    nodes.set(name, {
      name,
      x: outward.x + linkLength * Math.cos(angle),
      y: outward.y + linkLength * Math.sin(angle),
    });
  };
  // Iterating over a Map also visits the entries that are added meanwhile.
  const visited = new Set<string>();
  for (const root of [...nodes.keys(), ...names]) {
    if (visited.has(root)) continue;
    if (!nodes.has(root)) add(root, { x: 0, y: 0 });
    for (const node of nodes.values()) {
      visited.add(node.name);
      for (const other of neighbours.get(node.name) ?? []) {
        if (names.has(other) && !nodes.has(other)) add(other, node);
      }
    }
  }
  return nodes;
}

function simulate(nodes: Map<string, Node>, graph: Graph, hubs: Map<string, string[]>) {
  const spread = (name: string) => {
    const spokes = hubs.get(name);
    return spokes ? spiralRadius(spokes.length) : 0;
  };
  const links = graph.links
    .filter(({ a, b }) => nodes.has(a) && nodes.has(b))
    .map(({ a, b }) => ({ source: a, target: b, length: linkLength + spread(a) + spread(b) }));
  const springs = forceLink<Node, (typeof links)[number]>(links)
    .id((node) => node.name)
    .distance((link) => link.length)
    .strength(0.8);
  // The page is frozen meanwhile, so a large network gets fewer steps.
  const steps = Math.max(40, Math.min(600, Math.floor(30_000 / nodes.size)));
  forceSimulation([...nodes.values()])
    .force("springs", springs)
    .force("repel", forceManyBody().strength(-6000))
    .force(
      "collide",
      forceCollide<Node>((node) => card.width * 0.7 + spread(node.name)),
    )
    .force("x", forceX().strength(0.02))
    .force("y", forceY().strength(0.02))
    .velocityDecay(0.25)
    .alphaDecay(1 - 0.001 ** (1 / steps))
    .stop()
    .tick(steps);
}

function crossings(nodes: Map<string, Node>, graph: Graph): number {
  const lines = graph.links.flatMap(({ a, b }) => {
    const [from, to] = [nodes.get(a), nodes.get(b)];
    return from && to ? [{ from, to }] : [];
  });
  type Line = (typeof lines)[number];
  const side = ({ from, to }: Line, p: Point) =>
    (to.x - from.x) * (p.y - from.y) - (to.y - from.y) * (p.x - from.x);
  const divides = (line: Line, other: Line) => side(line, other.from) * side(line, other.to) < 0;
  return lines.flatMap((p) => lines.filter((q) => divides(p, q) && divides(q, p))).length;
}

/** extent returns the rectangle that the cards at these points cover. */
export function extent(points: Iterable<Point>) {
  let [left, right, top, bottom] = [Infinity, -Infinity, Infinity, -Infinity];
  for (const { x, y } of points) {
    [left, right] = [Math.min(left, x), Math.max(right, x)];
    [top, bottom] = [Math.min(top, y), Math.max(bottom, y)];
  }
  return {
    x: (left + right) / 2,
    y: (top + bottom) / 2,
    width: right - left + card.width,
    height: bottom - top + card.height,
  };
}

/** turn rotates the nodes to the angle at which they best fill a frame of that aspect ratio. */
function turn(nodes: Node[], aspect: number) {
  const stretch = stretchFor(aspect);
  const rotated = ({ x, y }: Point, angle: number) => ({
    x: (x * Math.cos(angle) - y * Math.sin(angle)) * stretch.x,
    y: (x * Math.sin(angle) + y * Math.cos(angle)) * stretch.y,
  });
  let best = { angle: 0, size: Infinity };
  const [first, second] = nodes;
  if (!first || !second) return;
  const level = -Math.atan2(second.y - first.y, second.x - first.x);
  // A small network looks tidiest with its first link level or upright.
  const step = nodes.length <= 4 ? Math.PI / 2 : Math.PI / 12;
  for (let angle = level; angle < level + Math.PI - 0.01; angle += step) {
    const { width, height } = extent(nodes.map((node) => rotated(node, angle)));
    const size = Math.max(width, height * aspect);
    if (size < best.size - 1) best = { angle, size };
  }
  for (const node of nodes) Object.assign(node, rotated(node, best.angle));
}

const covers = (p: Point, q: Point) =>
  Math.abs(p.x - q.x) < card.width && Math.abs(p.y - q.y) < card.height;

/** placeSpokes gives each spoke without a place the first free one in its hub's spiral. */
function placeSpokes(places: Map<string, Point>, hub: Point, spokes: string[], known: Places) {
  const taken = [...places.values(), ...spokes.flatMap((name) => known.get(name) ?? [])];
  let index = 0;
  for (const name of spokes) {
    let at = known.get(name);
    while (!at) {
      const [radius, angle] = [spiralRadius(index), index++ * goldenAngle];
      const next = { x: hub.x + radius * Math.cos(angle), y: hub.y + radius * Math.sin(angle) };
      if (!taken.some((other) => covers(next, other))) at = next;
    }
    places.set(name, at);
  }
}

/** cells yields the cells of a grid around a hub: its sides, its corners, and then outwards. */
function* cells(): Generator<[number, number], never> {
  yield* [
    [0, -1],
    [0, 1],
    [-1, 0],
    [1, 0],
  ] as [number, number][];
  for (let row = 1; ; row++) {
    for (const y of [-row, row]) {
      yield [-1, y];
      yield [1, y];
    }
  }
}

/**
 * placeCards puts the cards of a folded hub into a grid, which has room for the links' labels.
 * Cards come and go with the brokers' problems, so one whose old place is taken gets a new one.
 */
function placeCards(places: Map<string, Point>, hub: Point, cards: string[], known: Places) {
  const isFree = (at: Point) => ![...places.values()].some((other) => covers(at, other));
  for (const name of cards) {
    const at = known.get(name);
    if (at && isFree(at)) places.set(name, at);
  }
  const grid = cells();
  for (const name of cards) {
    while (!places.has(name)) {
      const [column, row] = grid.next().value;
      const at = { x: hub.x + column * cell.width, y: hub.y + row * cell.height };
      if (isFree(at)) places.set(name, at);
    }
  }
}

/**
 * withoutTaken forgets the place of each folded card that would cover another of those named. A
 * card between two hubs has no grid, and another may have got its place while it was in a group.
 */
function withoutTaken(known: Places, names: string[], folded: Set<string>): Places {
  const kept = new Map(known);
  const taken = names.flatMap((name) => (folded.has(name) ? [] : (known.get(name) ?? [])));
  for (const name of names) {
    const at = known.get(name);
    if (!at || !folded.has(name)) continue;
    if (taken.some((other) => covers(at, other))) kept.delete(name);
    else taken.push(at);
  }
  return kept;
}

/** ring places the brokers of a mesh on an ellipse, clockwise by name. */
export function ring({ brokers }: Graph, aspect: number): Places {
  const names = brokers
    .map(({ name }) => name)
    .toSorted((x, y) => x.localeCompare(y, "en", { numeric: true }));
  const radius = Math.max(linkLength, (card.width + 30) / (2 * Math.sin(Math.PI / names.length)));
  const height = aspect < 0.9 ? 1.2 : 0.8;
  return new Map(
    names.map((name, i) => {
      const angle = (2 * Math.PI * i) / names.length;
      return [name, { x: radius * Math.sin(angle), y: -radius * height * Math.cos(angle) }];
    }),
  );
}

/** arrange returns a place for each broker. aspect is the frame's width divided by its height. */
export function arrange(graph: Folded, remembered: Places, aspect: number): Places {
  const neighbours = neighboursOf(graph);
  const folded = new Set(graph.brokers.flatMap(({ name, condition }) => (condition ? [name] : [])));
  const hubs = hubsOf(neighbours, folded);
  const spokes = new Set([...hubs.values()].flat());
  const others = graph.brokers
    .toSorted((x, y) => Number(!!y.local) - Number(!!x.local))
    .map(({ name }) => name)
    .filter((name) => !spokes.has(name));

  const known = withoutTaken(remembered, others, folded);
  const unplaced = others.filter((name) => !known.has(name)).length;
  const attempt = (spin: number) => {
    const result = startingNodes(new Set(others), neighbours, known, spin);
    if (unplaced > 0) simulate(result, graph, hubs);
    return result;
  };
  let nodes = attempt(goldenAngle);
  // A small network is cheap enough to try other starts, until no links cross.
  for (const spin of unplaced > 0 && others.length <= 16 ? [0.7, 1.2, 1.7, 2.9] : []) {
    if (crossings(nodes, graph) === 0) break;
    const other = attempt(spin);
    if (crossings(other, graph) < crossings(nodes, graph)) nodes = other;
  }
  if (unplaced === others.length) turn([...nodes.values()], aspect);

  const places = new Map([...nodes].map(([name, { x, y }]) => [name, { x, y }]));
  for (const [name, list] of hubs) {
    const place = list.some((spoke) => folded.has(spoke)) ? placeCards : placeSpokes;
    place(places, places.get(name) ?? { x: 0, y: 0 }, list, known);
  }
  return places;
}

/** nearest returns the broker that an arrow key leads to. direction is a unit vector. */
export function nearest(places: Places, from: Point, direction: Point): string | undefined {
  let best: { name?: string; cost: number } = { cost: Infinity };
  for (const [name, { x, y }] of places) {
    const ahead = (x - from.x) * direction.x + (y - from.y) * direction.y;
    const aside = Math.abs((x - from.x) * direction.y - (y - from.y) * direction.x);
    if (ahead > 1 && ahead + 2 * aside < best.cost) best = { name, cost: ahead + 2 * aside };
  }
  return best.name;
}
