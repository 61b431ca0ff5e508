// The bridges between two brokers on the map: a line for each direction, and one label.

import type { Size } from "./camera";
import { type Lane, laneText, type Link } from "./graph";
import type { Point } from "./layout";
import { textWidth } from "./text";

const laneGap = 6;
const rowHeight = 19;

export interface Placed {
  link: Link;
  a: Point;
  b: Point;
}

const degrees = (from: Point, to: Point) =>
  (Math.atan2(to.y - from.y, to.x - from.x) * 180) / Math.PI;

const ends = ({ link, a, b }: Placed, lane: Lane): [Point, Point] =>
  lane.from === link.a ? [a, b] : [b, a];

/** exit returns the distance along a unit vector, from a point inside a box to its edge. */
function exit(box: Size, start: Point, along: Point): number {
  const wall = (half: number, from: number, step: number) =>
    step ? (half - from * Math.sign(step)) / Math.abs(step) : Infinity;
  return Math.min(wall(box.width / 2, start.x, along.x), wall(box.height / 2, start.y, along.y));
}

/** speed is one of a few steps, because a change of an animation's duration makes it jump. */
const speed = (perSecond: number) => (perSecond < 10 ? "slow" : perSecond < 500 ? "" : "fast");

function LaneLine({ lane, placed, box }: { lane: Lane; placed: Placed; box: Size }) {
  const [from, to] = ends(placed, lane);
  const length = Math.hypot(to.x - from.x, to.y - from.y) || 1;
  const along = { x: (to.x - from.x) / length, y: (to.y - from.y) / length };
  const side = placed.link.lanes.length > 1 ? Math.min(laneGap, box.height / 4) : 0;
  const offset = { x: -along.y * side, y: along.x * side };
  const start = exit(box, offset, along);
  const end = length - exit(box, offset, { x: -along.x, y: -along.y });
  if (end - start < 10) return null;
  const line = `M${start} ${side}H${end - 7}`;
  return (
    <g
      class={`lane ${lane.state}`}
      transform={`translate(${from.x} ${from.y}) rotate(${degrees(from, to)})`}
    >
      <path class="hit" d={line} />
      <path class="wire" d={line} />
      {lane.flow.perSecond > 0 && <path class={`flow ${speed(lane.flow.perSecond)}`} d={line} />}
      <path class="head" d={`M${end} ${side}l-9 -4.5v9z`} />
    </g>
  );
}

/** LinkLines draws the lanes. box is the space that they leave free around each broker. */
export function LinkLines(props: { placed: Placed; box: Size; selected: boolean }) {
  const { link } = props.placed;
  return (
    <g class={props.selected ? "link selected" : "link"} data-link={link.key}>
      {link.lanes.map((lane) => (
        <LaneLine key={lane.from} lane={lane} placed={props.placed} box={props.box} />
      ))}
    </g>
  );
}

const labelled = (link: Link) => link.lanes.filter((lane) => lane.state !== "unknown");

export const hasLabel = (link: Link) => labelled(link).length > 0;

/** labelSize is in steps of 8 pixels, so that it does not change with every digit. */
export function labelSize(link: Link): Size {
  const lanes = labelled(link);
  const widest = Math.max(...lanes.map((lane) => textWidth(laneText(lane), "600 11px")), 32);
  return { width: Math.ceil(widest / 8) * 8 + 31, height: lanes.length * rowHeight + 6 };
}

export function LinkLabel(props: { placed: Placed; at: Point; scale: number; selected: boolean }) {
  const { placed, at, scale } = props;
  const { width, height } = labelSize(placed.link);
  return (
    <g
      class={props.selected ? "label selected" : "label"}
      data-link={placed.link.key}
      transform={`translate(${at.x} ${at.y}) scale(${scale}) translate(${-width / 2} ${-height / 2})`}
    >
      <rect width={width} height={height} rx={8} />
      {labelled(placed.link).map((lane, i) => (
        <g
          key={lane.from}
          class={`lane ${lane.state}`}
          transform={`translate(13 ${3 + rowHeight * (i + 0.5)})`}
        >
          <path
            class="arrow"
            d="M-4.5 0h9M1 -3.5l3.5 3.5l-3.5 3.5"
            transform={`rotate(${degrees(...ends(placed, lane))})`}
          />
          <text x={11} y={4}>
            {laneText(lane)}
          </text>
        </g>
      ))}
    </g>
  );
}
