// The incidents of the history, in words and as a table.

import { useAskedBroker } from "../api/query";
import type { Incident } from "../api/schema";
import { clock, count, dateTime, printable, sentence, shortName, words } from "../format";
import { href } from "../route";
import { Badge, DestinationLink, Name, type Tone } from "./basics";
import { ReasonCode } from "./reasons";
import type { Column } from "./table";

/** Any other kind is a warning. */
const tones: Record<string, Tone> = {
  brokerCrashed: "bad",
  bridgeDown: "bad",
  storeProblem: "bad",
  bridgeUp: "good",
  consumerBack: "good",
  brokerStarted: "plain",
  brokerStopped: "plain",
  operatorAction: "plain",
};

export const toneOf = (incident: Incident): Tone => tones[incident.kind] ?? "warn";

export function summaryOf({ kind, destination = "", bridge = "" }: Incident): string {
  return printable(`${words(kind)} ${shortName(destination) || bridge}`.trim());
}

/** BridgeLink leads to the history that a broker has of its bridge. That is the asked one by default. */
export function BridgeLink({ peer, broker }: { peer: string; broker?: string }) {
  const asked = useAskedBroker();
  return (
    <a href={href("bridge", { name: peer, at: broker ?? asked })}>
      <Name text={peer} />
    </a>
  );
}

export function Description({ of: x }: { of: Incident & { broker?: string } }) {
  const notes = [
    x.text && sentence(x.by ? `${x.text}, by ${x.by}` : x.text),
    x.count > 1 && `${count(x.count)} times until ${clock(x.lastMs)}.`,
  ].filter(Boolean);
  return (
    <>
      <span class="inline">
        <Badge tone={toneOf(x)}>{words(x.kind)}</Badge>
        {x.destination && <DestinationLink name={x.destination} />}
        {x.bridge && <BridgeLink peer={x.bridge} broker={x.broker} />}
        {x.reason && <ReasonCode code={x.reason} />}
      </span>
      {notes.length > 0 && (
        <small>
          <Name text={notes.join(" ")} />
        </small>
      )}
    </>
  );
}

export const incidentColumns: Column<Incident>[] = [
  { label: "Time", kind: "time", cell: (row) => <span class="muted">{dateTime(row.timeMs)}</span> },
  { label: "Incident", kind: "main", cell: (row) => <Description of={row} /> },
];

export const incidentKey = (x: Incident) => JSON.stringify({ ...x, count: 0, lastMs: 0 });
