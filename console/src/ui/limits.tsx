// The room that is left under each limit.

import type { Limit } from "../api/schema";
import { bytes, compact, duration, sentence, shortName } from "../format";
import { Card, Name } from "./basics";
import { toneOf } from "./findings";

const share = ({ used, limit }: Limit) => used / limit;
const room = ({ used, limit }: Limit) => Math.max(0, limit - used);

/** These limits have a bar however little is used. The others get one from leastShare on. */
const usual = new Set(["memory", "store", "storeDisk", "connections"]);
const leastShare = 0.01;
const mostBars = 8;

function Bar({ of: row }: { of: Limit }) {
  const { title, subject, unit, used, limit, user, fullInMs, severity } = row;
  const format = unit === "bytes" ? bytes : compact;
  const name = title.charAt(0).toUpperCase() + title.slice(1);
  const label = subject ? `${name}, ${shortName(subject)}` : name;
  const notes = [fullInMs && `full in ${duration(fullInMs)}`, user && `most used by ${user}`];
  const note = notes.filter(Boolean).join(", ");
  return (
    <li class={severity ? toneOf(severity) : undefined}>
      <div>
        <Name text={label} />
        <span class="muted">
          <b>{format(room(row))}</b> left of {format(limit)}
        </span>
      </div>
      <progress aria-label={`${label} in use`} value={used} max={limit} />
      {note && (
        <small>
          <Name text={sentence(note)} />
        </small>
      )}
    </li>
  );
}

/** isOutdone reports whether the store's other limit will be reached first. */
function isOutdone(row: Limit, all: Limit[]): boolean {
  const ofStore = ({ name }: Limit) => name === "store" || name === "storeDisk";
  return ofStore(row) && all.some((other) => ofStore(other) && room(other) < room(row));
}

/** Limits has the fullest first. */
export function Limits({ all }: { all: Limit[] }) {
  const shown = all
    .filter((row) => usual.has(row.name) || !!row.severity || share(row) >= leastShare)
    .filter((row) => !!row.severity || !isOutdone(row, all))
    .toSorted((x, y) => Number(!!y.severity) - Number(!!x.severity) || share(y) - share(x))
    .slice(0, mostBars);
  return (
    <Card title="Room left">
      <ul class="limits">
        {shown.map((row) => (
          <Bar key={`${row.name} ${row.subject}`} of={row} />
        ))}
      </ul>
    </Card>
  );
}
