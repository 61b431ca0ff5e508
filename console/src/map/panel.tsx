// The parts that the panels beside the map share.

import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import type { MapQueue } from "../api/schema";
import { compact, count, shortName } from "../format";
import { go, href } from "../route";
import { Button, type Children, Name, type Tone } from "../ui/basics";
import { toneOf } from "../ui/findings";
import { meaning } from "../ui/reasons";
import { inTrouble, type Lane, laneText, linkKey } from "./graph";

/** A section lists this many rows at first, and moreRows more with each click. */
const firstRows = 12;
const moreRows = 100;

export function Panel({ kind, title, children }: Children & { kind: string; title: string }) {
  return (
    <>
      <header class="panel-header">
        <div>
          <span class="eyebrow">{kind}</span>
          <h2>
            <Name text={title} />
          </h2>
        </div>
        <Button
          icon="close"
          kind="quiet"
          label="Close details"
          onClick={() => go(href("", { view: "map" }))}
        />
      </header>
      {children}
    </>
  );
}

/** Section is left out if it has no rows. */
export function Section({ title, rows }: { title: string; rows: ComponentChildren[] }) {
  const [shown, setShown] = useState(firstRows);
  if (rows.length === 0) return null;
  return (
    <section class="section" aria-label={title}>
      <h2>{title}</h2>
      {rows.slice(0, shown)}
      {rows.length > shown && (
        <Button kind="quiet" onClick={() => setShown(shown + moreRows)}>
          and {count(rows.length - shown)} more
        </Button>
      )}
    </section>
  );
}

interface RowProps {
  to: string;
  tone: Tone;
  title: string;
  note: string;
  figure?: string;
}

export function Row({ to, tone, title, note, figure }: RowProps) {
  return (
    <a class={`row ${tone}`} href={to}>
      <i class="light" />
      <span>
        <Name text={title} />
        <small>
          <Name text={note} />
        </small>
      </span>
      <b>{figure}</b>
    </a>
  );
}

/** PlacedQueue is a queue on one broker. */
export interface PlacedQueue extends Pick<MapQueue, "name" | "size" | "consumers" | "attention"> {
  broker: string;
}

export function queueRow({ name, size, broker, attention }: PlacedQueue) {
  return (
    <Row
      key={`${broker} ${name}`}
      to={href("", { queue: name })}
      tone={toneOf(attention)}
      title={shortName(name)}
      note={attention ? `on ${broker} · needs attention` : `on ${broker}`}
      figure={compact(size)}
    />
  );
}

export function laneTone(lane: Lane): Tone {
  if (lane.state === "down") return "bad";
  return lane.state === "blocked" ? "warn" : lane.state === "stopped" ? "plain" : "good";
}

export function laneRow(lane: Lane) {
  const why = lane.state === "blocked" ? meaning(lane.trouble) : "The bridge is not running.";
  return (
    <Row
      key={`${lane.from} ${lane.to}`}
      to={href("", { link: linkKey(lane.from, lane.to) })}
      tone={laneTone(lane)}
      title={`${lane.from} → ${lane.to}`}
      note={inTrouble(lane) ? why : laneText(lane)}
    />
  );
}
