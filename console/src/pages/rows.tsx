// The columns of a list of messages.

import type { Placed } from "../api/lists";
import type { Match, Message } from "../api/schema";
import { bytes, dateTime, describeOrigin, printable, textOf, words } from "../format";
import { href, route } from "../route";
import { Badge, Name } from "../ui/basics";
import type { Column } from "../ui/table";

/** Listed is a message of a list. A search of all places says in which dead letter queue it is. */
export type Listed = Match & { deadLetterQueue?: string };
export type Row = Placed<Listed>;

/** asMatch gives a browsed message the form of one that a search has found. */
export function asMatch(message: Placed<Message>): Row {
  const { id, entry, state, arrivedMs, priority, body, broker, consumed, origin } = message;
  const excerpt = { before: "", text: "", after: textOf(body) ?? "" };
  const content = { bodyType: body.type, length: body.length, ...excerpt };
  return { id, entry, state, arrivedMs, priority, broker, consumed, origin, ...content };
}

const oneLine = (text: string) => printable(text.replace(/\s+/g, " "));

function Preview({ of: { bodyType, before, text, after } }: { of: Match }) {
  // A search returns the beginning of any body, and leaves out the bytes that are not UTF-8.
  const isText = bodyType === "text" || (bodyType === "bytes" && /^(?:\P{Cc}|\s)+$/u.test(after));
  if (!isText && !text) return <span class="muted">{bodyType}</span>;
  return (
    <span class="preview">
      <bdi class="name mono">
        {oneLine(before)}
        {text && <mark>{oneLine(text)}</mark>}
        {oneLine(after)}
      </bdi>
    </span>
  );
}

const stateOf = (row: Row) => (row.deadLetterQueue ? "dead letter" : words(row.state));

/** columnsOf takes the value of the parameter place, which is "" for the waiting messages. */
export function columnsOf(queue: string, at: string, place: string): Column<Row>[] {
  const pageOfRow = ({ id, entry, broker = at, deadLetterQueue = queue, consumed }: Row) =>
    href("message", {
      queue: deadLetterQueue,
      id,
      entry,
      consumed: !!consumed,
      at: broker,
      back: route.value.params.toString(),
    });
  const hasBadge = (row: Row) => place === "anywhere" || (!place && row.state !== "pending");
  const consumer: Column<Row> = {
    label: "Consumed by",
    cell: ({ consumed }) => consumed && <Name text={consumed.clientId} />,
  };
  const timeLabels: Record<string, string> = { consumed: "Consumed", anywhere: "Since" };
  return [
    {
      label: "Message",
      kind: "main",
      cell: (row) => (
        <>
          <Preview of={row} />
          <small class="one-line">
            {hasBadge(row) && <Badge>{stateOf(row)}</Badge>}{" "}
            <a href={pageOfRow(row)}>
              <Name mono text={row.id} />
            </a>
          </small>
          {row.origin && (
            <small>
              <Name text={`Failed in ${describeOrigin(row.origin)}`} />
            </small>
          )}
        </>
      ),
    },
    { label: timeLabels[place] ?? "Arrived", kind: "time", cell: (row) => dateTime(row.arrivedMs) },
    place ? consumer : { label: "Priority", kind: "number", cell: (row) => row.priority },
    { label: "Size", kind: "number", cell: (row) => bytes(row.length) },
  ];
}

export const keyOf = (row: Row) =>
  `${row.broker} ${row.state} ${row.entry} ${row.id} ${row.arrivedMs}`;

/** checkColumn keeps the ticks of the other pages. */
export function checkColumn(page: Row[], ticked: Row[], set: (ticked: Row[]) => void): Column<Row> {
  const keys = new Set(ticked.map(keyOf));
  const isTicked = (row: Row) => keys.has(keyOf(row));
  const tick = (rows: Row[], on: boolean) => {
    const changed = new Set(rows.map(keyOf));
    const others = ticked.filter((row) => !changed.has(keyOf(row)));
    set(on ? [...others, ...rows] : others);
  };
  return {
    label: "Select",
    kind: "check",
    header: (
      <input
        type="checkbox"
        aria-label="Select all on this page"
        checked={page.every(isTicked)}
        onChange={(event) => tick(page, event.currentTarget.checked)}
      />
    ),
    cell: (row) => (
      <input
        type="checkbox"
        aria-label={`Select ${row.id}`}
        checked={isTicked(row)}
        onChange={() => tick([row], !isTicked(row))}
      />
    ),
  };
}
