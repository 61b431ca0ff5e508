// The history of the broker, a destination or a bridge: its charts, incidents and largest backlogs.

import { useState } from "preact/hooks";
import { useQuery } from "../api/query";
import type { History, Incident, Peak, Sample, Usage } from "../api/schema";
import { clock, compact, count, dateTime, duration, isTopic, rate } from "../format";
import { param } from "../route";
import { Button, Card, Count, DestinationLink, Loaded, Name } from "./basics";
import { Chart, type Series, type Unit } from "./chart";
import { BridgeLink, Description, incidentKey } from "./incidents";
import { Choice, type Column, Table } from "./table";

/** The ranges, in minutes. */
const ranges: [string, string][] = [
  ["5", "5 min"],
  ["60", "1 h"],
  ["360", "6 h"],
  ["1440", "24 h"],
];
const usualRange = "60";

export function chosenRangeMs(): number {
  const [minutes] = ranges.find(([value]) => value === param("range")) ?? [usualRange];
  return Number(minutes) * 60_000;
}

export const RangeChoice = () => (
  <Choice label="Range" name="range" options={ranges} initial={usualRange} />
);

function age(seconds: number): string {
  const units: [number, string][] = [
    [86_400, "d"],
    [3600, "h"],
    [60, "min"],
  ];
  const [size, name] = units.find(([least]) => seconds >= least) ?? [1, "s"];
  return `${Number((seconds / size).toFixed(1))} ${name}`;
}

const days = [1, 2, 5, 10, 20, 50, 100, 200, 500, 1000, 5000].map((n) => n * 86_400);
const units = {
  number: { format: compact },
  rate: { format: rate },
  percent: { format: (n) => `${count(n)}%` },
  seconds: {
    format: age,
    steps: [1, 2, 5, 10, 30, 60, 120, 300, 600, 1800, 3600, 7200, 21_600, 43_200, ...days],
  },
} satisfies Record<string, Unit>;

const share = (used: keyof Usage, limit: keyof Usage) => (sample: Sample) =>
  sample.usage?.[limit] ? (100 * sample.usage[used]) / sample.usage[limit] : null;

const lines = {
  messages: { label: "Messages", value: (s) => s.messages },
  inFlight: { label: "In flight", value: (s) => s.inFlight },
  oldest: { label: "Age", value: (s) => s.oldestMs / 1000 },
  consumers: { label: "Consumers", value: (s) => s.consumers },
  connections: { label: "Connections", value: (s) => s.usage?.connections ?? null },
  in: { label: "In", value: (s) => s.inPerSecond },
  out: { label: "Out", value: (s) => s.outPerSecond },
  received: { label: "Received", value: (s) => s.inPerSecond },
  forwarded: { label: "Forwarded", value: (s) => s.forwardedPerSecond },
  memory: { label: "Memory", value: share("memoryBytes", "memoryLimitBytes") },
  store: { label: "Store", value: share("storeBytes", "storeLimitBytes") },
  temp: { label: "Temp store", value: share("tempBytes", "tempLimitBytes") },
} satisfies Record<string, Series>;

type Layout = [title: string, unit: Unit, ...series: Series[]][];

function layoutOf({ destination, bridge }: History): Layout {
  if (bridge) {
    return [
      ["Backlog", units.number, lines.messages],
      ["Rates", units.rate, lines.forwarded, lines.received],
      ["Oldest message", units.seconds, lines.oldest],
    ];
  }
  let backlog = "Backlog of queues and subscriptions";
  if (destination) backlog = isTopic(destination) ? "Durable backlog" : "Backlog";
  const common: Layout = [
    [backlog, units.number, lines.messages, lines.inFlight],
    ["Rates", units.rate, lines.in, lines.out, lines.forwarded],
  ];
  if (destination) {
    return [
      ...common,
      ["Oldest message", units.seconds, lines.oldest],
      ["Consumers and bridges", units.number, lines.consumers],
    ];
  }
  return [
    ...common,
    ["Limits", units.percent, lines.memory, lines.store, lines.temp],
    ["Clients", units.number, lines.consumers, lines.connections],
  ];
}

const fewIncidents = 3;
const manyIncidents = 200;

export function Incidents({ incidents }: { incidents: (Incident & { broker?: string })[] }) {
  const [open, setOpen] = useState(false);
  if (incidents.length === 0) return null;
  const tools = incidents.length > fewIncidents && (
    <Button kind="quiet" onClick={() => setOpen(!open)}>
      {open ? "Show fewer" : "Show more"}
    </Button>
  );
  const rows = incidents.slice(open ? -manyIncidents : -fewIncidents).toReversed();
  return (
    <Card title="Incidents" tools={tools}>
      <ul class="incidents">
        {rows.map((row) => (
          <li key={incidentKey(row)}>
            <time class="muted">{dateTime(row.timeMs)}</time>
            {row.broker && <Name text={row.broker} />}
            <div>
              <Description of={row} />
            </div>
          </li>
        ))}
      </ul>
    </Card>
  );
}

type Backlog = Peak & { isBridge?: boolean };

const peakColumns: Column<Backlog>[] = [
  {
    label: "Where",
    kind: "main",
    cell: ({ name, isBridge }) =>
      isBridge ? (
        <>
          bridge to <BridgeLink peer={name} />
        </>
      ) : (
        <DestinationLink name={name} />
      ),
  },
  { label: "Messages", kind: "number", cell: (row) => <Count n={row.messages} /> },
  { label: "At", kind: "number", cell: (row) => clock(row.timeMs) },
];

function Peaks({ of }: { of: History }) {
  const bridges = of.bridgePeaks.map((peak): Backlog => ({ ...peak, isBridge: true }));
  const rows = [...of.destinationPeaks, ...bridges].toSorted((x, y) => y.messages - x.messages);
  if (rows.length === 0) return null;
  return (
    <Card title="Largest backlogs">
      <Table
        rows={rows.slice(0, 8)}
        rowKey={(row: Backlog) => `${row.isBridge} ${row.name}`}
        columns={peakColumns}
      />
    </Card>
  );
}

/**
 * related leaves out the incidents that say nothing about a destination: those of bridges that have
 * not forwarded its messages, and an operator's actions on other things.
 */
function related(history: History, peers: string[]): History {
  if (!history.destination) return history;
  const incidents = history.incidents.filter(({ kind, destination, bridge }) => {
    if (destination) return true;
    return bridge ? peers.includes(bridge) : kind !== "operatorAction";
  });
  return { ...history, incidents };
}

interface HistoryProps {
  destination?: string;
  /** peers are the brokers to which the destination has forwarded messages. */
  peers?: string[];
  bridge?: string;
}

export function HistoryOf({ peers = [], ...subject }: HistoryProps) {
  const query = { ...subject, rangeMs: chosenRangeMs() };
  const result = useQuery("history", query, ({ stepMs }) => Math.min(stepMs, 10_000));
  const { data, error } = result;
  if (subject.destination && error?.status === 404) return null; // its page says so
  return (
    <>
      <header class="history-header">
        <div>
          <h2>History</h2>
          {data && (
            <small class="muted">
              {data.partial ? "Sampled only since" : "Since"} {dateTime(data.fromMs)}, in steps of{" "}
              {duration(data.stepMs)}
            </small>
          )}
        </div>
        <RangeChoice />
      </header>
      <Loaded result={{ data: data && related(data, peers), error }}>
        {(history) => (
          <>
            <div class="charts">
              {layoutOf(history).map(([title, unit, ...series]) => (
                <Chart key={title} title={title} history={history} unit={unit} series={series} />
              ))}
            </div>
            <div class="columns">
              <Incidents incidents={history.incidents} />
              <Peaks of={history} />
            </div>
          </>
        )}
      </Loaded>
    </>
  );
}
