// The parts that the panels beside the map share.

import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import type { Finding, MapQueue } from "../api/schema";
import { compact, count, sentence, shortName } from "../format";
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
        <Button icon="close" kind="quiet" label="Close details" onClick={() => go(href(""))} />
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
      <h3>{title}</h3>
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
  fix?: string;
  figure?: string;
}

export function Row({ to, tone, title, note, fix, figure }: RowProps) {
  return (
    <a class={`row ${tone}`} href={to}>
      <i class="light" />
      <span>
        <Name text={title} />
        <small>
          <Name text={note} />
        </small>
        {fix && (
          <small>
            <strong>To fix:</strong> <Name text={fix} />
          </small>
        )}
      </span>
      <b>{figure}</b>
    </a>
  );
}

/** PlacedQueue is a queue on one broker. */
export interface PlacedQueue extends Pick<MapQueue, "name" | "size" | "attention"> {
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

function targetOf({ broker, part, subject }: Finding): string {
  // A wildcard is that of a durable subscription, which cannot be located.
  if (part === "destination" && subject && !/[*>,]/.test(subject))
    return href("", { queue: subject });
  return href("", { broker });
}

export function findingRow(finding: Finding, index: number) {
  const { broker, part, subject = "", severity, text, fix } = finding;
  const what = part === "destination" && subject ? shortName(subject) : `${part} ${subject}`.trim();
  return (
    <Row
      key={`${index} ${broker} ${part} ${subject}`}
      to={targetOf(finding)}
      tone={toneOf(severity)}
      title={`${what} on ${broker}`}
      note={sentence(text)}
      fix={fix && `${fix}.`}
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
