// Draws the map in screen coordinates. The detail follows the zoom, so that the cost of a frame
// and the clutter stay bounded in a network of a thousand brokers.

import type { Location } from "../api/schema";
import { BrokerShape, faceAt, faceOf, faceOfCard } from "./broker";
import { type Camera, project, type Size, within } from "./camera";
import { busyLinks, inTrouble, isRing } from "./graph";
import type { Folded } from "./groups";
import { card, type Places, type Point } from "./layout";
import { hasLabel, labelSize, LinkLabel, LinkLines, type Placed } from "./link";

/** Below this scale the text of a card is too small to read, and brokers are dots. */
export const cardScale = 0.5;
/** At most this many links have arrows, motion and a label. The rest are thin lines. */
const maxDetailed = 40;
const maxDetailedInRing = 12;
/** At most this many dots have their name below them. */
const maxNamed = 80;

export interface Selection {
  broker: string;
  link: string;
  location?: Location;
}

interface Props {
  graph: Folded;
  places: Places;
  camera: Camera;
  frame: Size;
  selection: Selection;
  /** tabStop is the one broker that the Tab key reaches. */
  tabStop: string;
}

type Box = Point & Size;

const overlap = (p: Box, q: Box) =>
  Math.abs(p.x - q.x) < (p.width + q.width) / 2 && Math.abs(p.y - q.y) < (p.height + q.height) / 2;

/** placeLabels finds a free spot along each link. A label without one is left out. */
function placeLabels(links: Placed[], taken: Box[], scale: number, frame: Size) {
  return links.flatMap((placed) => {
    if (!hasLabel(placed.link)) return [];
    const { a, b } = placed;
    const { width, height } = labelSize(placed.link);
    const spot = [0.5, 0.4, 0.6, 0.3, 0.7]
      .map((t) => ({
        x: a.x + (b.x - a.x) * t,
        y: a.y + (b.y - a.y) * t,
        width: width * scale,
        height: height * scale,
      }))
      .find((box) => within(frame, box) && !taken.some((other) => overlap(box, other)));
    if (!spot) return [];
    taken.push(spot);
    return [{ placed, at: spot }];
  });
}

/** pickDetailed returns the links that are drawn in full, the most important first. */
function pickDetailed(links: Placed[], selection: Selection, most: number): Placed[] {
  const atSelected = ({ link }: Placed) => [link.a, link.b].includes(selection.broker);
  const fewAtSelected = links.filter(atSelected).length <= maxDetailed / 2;
  const weight = (placed: Placed) =>
    (placed.link.key === selection.link ? 4 : 0) +
    (fewAtSelected && atSelected(placed) ? 2 : 0) +
    (placed.link.lanes.some(inTrouble) ? 1 : 0);
  return links
    .filter((placed) => links.length <= most || weight(placed) > 0)
    .toSorted((x, y) => weight(y) - weight(x))
    .slice(0, maxDetailed);
}

export function Scene({ graph, places, camera, frame, selection, tabStop }: Props) {
  const position = (name: string) => project(camera, frame, places.get(name) ?? { x: 0, y: 0 });
  const scale = camera.scale >= cardScale ? camera.scale : undefined;
  const radius = Math.max(3, Math.min(11, camera.scale * 60));
  const box = scale
    ? { width: card.width * scale + 8, height: card.height * scale + 8 }
    : { width: 2 * radius + 6, height: 2 * radius + 6 };

  const brokers = graph.brokers
    .map((broker) => ({ broker, at: position(broker.name) }))
    .filter(({ broker, at }) => broker.name === tabStop || within(frame, at, box.width));
  const inRing = isRing(graph);
  const absent = new Set(graph.brokers.flatMap((broker) => (broker.absent ? [broker.name] : [])));
  const leadsToAbsent = ({ a, b }: { a: string; b: string }) => absent.has(a) || absent.has(b);
  // The card of an absent broker says once what all its links would say.
  const drawn = inRing ? busyLinks(graph.links).filter((x) => !leadsToAbsent(x)) : graph.links;
  const most = inRing ? maxDetailedInRing : maxDetailed;
  const links = drawn.map((link) => ({ link, a: position(link.a), b: position(link.b) }));
  const detailed = pickDetailed(links, selection, most);
  const thin = links.filter(
    ({ a, b }) => links.length > most && within(frame, a) && within(frame, b),
  );
  const thinPath = (isFlowing: boolean) =>
    thin
      .filter(({ link }) => link.lanes.some(({ state }) => state === "flowing") === isFlowing)
      .map(({ a, b }) => `M${a.x | 0} ${a.y | 0}L${b.x | 0} ${b.y | 0}`)
      .join("");
  const thinClass = thin.length > 200 ? "thin many" : "thin";

  const crowded = brokers.length > maxNamed;
  const labelScale = Math.min(Math.max(camera.scale, 0.85), 1.3);
  const covered = brokers.map(({ at }) =>
    scale ? { ...at, ...box } : { x: at.x, y: at.y + 8, width: 70, height: box.height + 16 },
  );
  const labels = crowded ? [] : placeLabels(detailed, covered, labelScale, frame);

  const located = selection.location?.brokers;
  const whereabouts = new Map(located?.map((here) => [here.broker, here]));
  const troubled = new Set(
    graph.links.flatMap((link) =>
      link.lanes.some(inTrouble) && !leadsToAbsent(link) ? [link.a, link.b] : [],
    ),
  );
  const face = ({ broker }: (typeof brokers)[number]) => {
    const own = faceOfCard(broker, (one) =>
      located ? faceAt(one, whereabouts.get(one.name)) : faceOf(one),
    );
    if (located) return own;
    // A dot is all that shows of a troubled link beyond maxDetailed.
    const marked = !scale && troubled.has(broker.name) && own.tone !== "bad";
    return marked ? { ...own, tone: "warn" as const } : own;
  };

  return (
    <>
      <path class={thinClass} d={thinPath(false)} />
      <path class={`${thinClass} flowing`} d={thinPath(true)} />
      {detailed.map((placed) => (
        <LinkLines
          key={placed.link.key}
          placed={placed}
          box={box}
          selected={placed.link.key === selection.link}
        />
      ))}
      {labels.map((label) => (
        <LinkLabel
          key={label.placed.link.key}
          {...label}
          scale={labelScale}
          selected={label.placed.link.key === selection.link}
        />
      ))}
      {brokers.map((shown) => {
        const { name, local } = shown.broker;
        return (
          <BrokerShape
            key={name}
            {...shown}
            face={face(shown)}
            scale={scale}
            radius={local ? Math.max(radius, 9) : radius}
            named={!crowded || !!local || name === selection.broker}
            located={!!located}
            selected={name === selection.broker}
            tabStop={name === tabStop}
          />
        );
      })}
    </>
  );
}
