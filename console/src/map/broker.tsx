// One broker on the map: a card, or a dot when the map is zoomed out.

import type { MapBroker, Whereabouts } from "../api/schema";
import { compact, printable } from "../format";
import type { Tone } from "../ui/basics";
import { toneOf } from "../ui/findings";
import { isHeldUp } from "../ui/reasons";
import { kindText } from "./graph";
import { isProblem, type Shown, titleOf } from "./groups";
import { card, type Point } from "./layout";
import { clip } from "./text";

/** Face is what the map says about a broker. */
export interface Face {
  tone: Tone;
  /** A figure is undefined if the broker does not report it. */
  messages?: number;
  consumers?: number;
  stuck?: boolean;
  /** dim is set if the broker has nothing of the selected queue. */
  dim?: boolean;
}

export function faceOf({ kind, report, attention, absent }: MapBroker): Face {
  if (!report) return { tone: kind === "unknown" || absent ? "bad" : "plain" };
  const { messages, consumers } = report.counts;
  return { tone: toneOf(attention), messages, consumers };
}

/** faceAt describes a broker's part in the selected queue. */
export function faceAt(broker: MapBroker, here: Whereabouts | undefined): Face {
  if (!here) {
    const zero = broker.asked ? 0 : undefined;
    return { tone: "plain", dim: true, messages: zero, consumers: zero };
  }
  const stuck = here.explanation?.rows.some(isHeldUp) ?? false;
  return {
    tone: stuck ? "warn" : here.consumerCount ? "good" : "plain",
    messages: here.sizeUnknown ? undefined : here.size,
    consumers: here.consumerCount,
    stuck,
    dim: here.size + here.consumerCount + here.producers === 0,
  };
}

/** faceOfCard adds up the figures of a group, and marks a card by its condition. */
export function faceOfCard(shown: Shown, faceOfBroker: (broker: MapBroker) => Face): Face {
  const { condition, members = [shown] } = shown;
  if (!condition) return faceOfBroker(shown);
  const faces = members.map(faceOfBroker);
  const total = (figure: "messages" | "consumers") =>
    faces.some((face) => face[figure] !== undefined)
      ? faces.reduce((sum, face) => sum + (face[figure] ?? 0), 0)
      : undefined;
  return {
    tone: condition.tone,
    messages: total("messages"),
    consumers: total("consumers"),
    stuck: faces.some((face) => face.stuck),
    dim: !isProblem(condition) && faces.every((face) => face.dim),
  };
}

const noun = (n: number | undefined, word: string) => (n === 1 ? word : word + "s");

const abbreviations: Record<string, string> = { message: "msgs", consumer: "cons." };

interface FigureProps {
  /** place is 0 for the first figure, and 1 for the second. */
  place: 0 | 1;
  /** small puts the figures below each other, so that their words can be larger. */
  small: boolean;
  n?: number;
  word: string;
  tone?: string;
}

function Figure({ place, small, n, word, tone = "" }: FigureProps) {
  const left = -card.width / 2 + 14;
  const [x, y] = small ? [left, 10 + 27 * place] : [place === 0 ? left : 6, 22];
  const value = n === undefined ? "?" : compact(n);
  // A long number leaves room only for the start of its word.
  const label = small && value.length > 2 ? abbreviations[word] : noun(n, word);
  return (
    <g class={`figure ${tone}`}>
      <text x={x} y={y} class="figure-value">
        {value}
      </text>
      <text
        x={small ? -left : x}
        y={small ? y : 37}
        class="figure-label"
        text-anchor={small ? "end" : undefined}
      >
        {label}
      </text>
    </g>
  );
}

/** A card below this scale has fewer and larger letters. */
const smallScale = 0.65;

function CardFace(props: { broker: Shown; face: Face; located: boolean; small: boolean }) {
  const { broker, face, located, small } = props;
  const [left, top] = [-card.width / 2, -card.height / 2];
  const silent = face.messages === undefined && face.consumers === undefined;
  return (
    <>
      {broker.members &&
        [12, 6].map((by) => (
          <rect key={by} class="stack" x={left + by} y={top - by} {...card} rx={12} />
        ))}
      <rect class="body" x={left} y={top} width={card.width} height={card.height} rx={12} />
      <circle class="light" cx={left + 18} cy={top + 21} r={4} />
      <text class="title" x={left + 30} y={top + 26}>
        {clip(
          titleOf(broker).replace(/^[\w+]+:\/\//, ""),
          `600 ${small ? 19 : 14}px`,
          card.width - 42,
        )}
      </text>
      <text class={broker.local ? "kind local" : "kind"} x={left + 30} y={top + 42}>
        {broker.local ? "This broker" : (broker.condition?.text ?? kindText(broker))}
      </text>
      {silent ? (
        <text class="figure-label silent" x={left + 14} y={30}>
          {broker.kind === "unknown" || broker.absent ? "No answer" : "Reports no figures"}
        </text>
      ) : (
        <>
          <Figure
            place={0}
            small={small}
            n={face.messages}
            word="message"
            tone={face.stuck ? "warn" : ""}
          />
          <Figure
            place={1}
            small={small}
            n={face.consumers}
            word="consumer"
            tone={located && face.consumers ? "good" : ""}
          />
        </>
      )}
    </>
  );
}

interface Props {
  broker: Shown;
  face: Face;
  at: Point;
  /** scale is that of the card. Without one, the broker is a dot of the given radius. */
  scale?: number;
  radius: number;
  named: boolean;
  located: boolean;
  selected: boolean;
  tabStop: boolean;
}

export function BrokerShape(props: Props) {
  const { broker, face, at, scale, radius, selected } = props;
  const description = [
    printable(titleOf(broker)),
    broker.members ? "group of brokers" : kindText(broker),
    broker.condition?.text ?? (broker.absent && "no answer"),
    face.messages !== undefined && `${face.messages} ${noun(face.messages, "message")}`,
    face.consumers !== undefined && `${face.consumers} ${noun(face.consumers, "consumer")}`,
    face.stuck && "stuck",
  ];
  const small = scale !== undefined && scale < smallScale;
  const classes = [
    "broker",
    broker.kind,
    face.tone,
    face.stuck && "stuck",
    (broker.absent || (broker.condition && isProblem(broker.condition))) && "problem",
    face.dim && "dim",
    small && "small",
  ];
  return (
    <g
      class={classes.filter(Boolean).join(" ")}
      transform={`translate(${at.x} ${at.y}) scale(${scale ?? 1})`}
      data-broker={broker.name}
      role="button"
      aria-pressed={selected}
      tabindex={props.tabStop ? 0 : -1}
    >
      <title>{description.filter(Boolean).join(", ")}</title>
      {scale ? (
        <CardFace broker={broker} face={face} located={props.located} small={small} />
      ) : (
        <circle class="dot" r={radius} />
      )}
      {!scale && props.named && (
        <text class="caption" y={radius + 14}>
          {clip(titleOf(broker), "500 11px", 110)}
        </text>
      )}
    </g>
  );
}
