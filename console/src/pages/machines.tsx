// The machines of a broker, of its replicated group, or of its whole network.

import { brokerName, hasPeers, overview } from "../api/live";
import { everySurvey, useQuery } from "../api/query";
import type { Machine, MachineLoad, MapReport, Map as NetworkMap, Sample } from "../api/schema";
import { bytes, clock, compact, count, dateTime, plural, rate, sentence } from "../format";
import { isUp } from "../map/graph";
import { Badge, Card, Name, none } from "../ui/basics";
import { type Column, Pager, pageOf, pageSize, paging, Table } from "../ui/table";
import type { Histories } from "./cluster";

interface Row extends Machine {
  broker: string;
  /** missing says why the row has no load. */
  missing?: string;
  isSilent?: boolean;
  /** report and latest are those of the broker, on the machine that serves its clients. */
  report?: MapReport;
  latest?: Sample;
  clients?: number;
}

function rowOf(broker: string, machine: Machine): Row {
  if (machine.load) return { ...machine, broker };
  const isSilent = machine.condition === "unreachable";
  const missing = isSilent ? "it cannot be reached" : "its version reports no load";
  return { ...machine, broker, missing, isSilent };
}

/** rowsOf leaves out ActiveMQ, which shares nothing about its machine over a bridge. */
function rowsOf({ brokers, bridges, unanswered }: NetworkMap, histories?: Histories): Row[] {
  const latestOf = (name: string) => histories?.get(name)?.samples.at(-1);
  const reported = brokers.flatMap(({ name, report }): Row[] => {
    if (!report) return [];
    // Each bridge that a peer has opened is one of the connections.
    const peers = bridges.filter((x) => x.to === name && isUp(x)).length;
    const clients = Math.max(0, report.connections - peers);
    const figures = { report, latest: latestOf(name), clients };
    if (report.machines) {
      return report.machines.map((machine) => ({
        ...rowOf(name, machine),
        ...((machine.role ?? "master") === "master" && figures),
      }));
    }
    const missing = "its version reports no load, or the bridge's permissions hide it";
    const { version, deployment } = report;
    return [{ broker: name, version, deployment, missing, ...figures }];
  });
  const silent = unanswered.map(({ broker, why }) => ({
    broker,
    missing: why,
    isSilent: true,
    latest: latestOf(broker),
  }));
  const byName = (x: Row, y: Row) => x.broker.localeCompare(y.broker, "en", { numeric: true });
  return [...silent.toSorted(byName), ...reported.toSorted(byName)];
}

/** From this share on, a bar has the colour of a warning. */
const nearlyFull = 0.9;

interface GaugeProps {
  label: string;
  /** share is negative if it is unknown. */
  share: number;
  figure: string;
  note: string;
  /** own is the part of the broker's process. */
  own?: string;
}

function Gauge({ label, share, figure, note, own }: GaugeProps) {
  return (
    <div class={share >= nearlyFull ? "gauge warn" : "gauge"}>
      <span>
        {share >= 0 && <b>{figure}</b>} <span class="muted">{note}</span>
      </span>
      {share >= 0 && <progress aria-label={`${label} in use`} value={share} />}
      {share >= 0 && own && <small>Hopwire {own}</small>}
    </div>
  );
}

function Cpu({ cpus, cpuPercent, ownCpuPercent }: MachineLoad) {
  const cores = plural(cpus, "core");
  const note = cpuPercent < 0 ? cores : `of ${cores}`;
  return (
    <Gauge
      label="CPU"
      share={cpuPercent / 100}
      figure={`${cpuPercent}%`}
      note={note}
      own={`${ownCpuPercent}%`}
    />
  );
}

function Memory({ memoryBytes: total, memoryUsedBytes: used, ownMemoryBytes: own }: MachineLoad) {
  if (total <= 0) return none;
  const note = used < 0 ? bytes(total) : `of ${bytes(total)}`;
  return (
    <Gauge label="Memory" share={used / total} figure={bytes(used)} note={note} own={bytes(own)} />
  );
}

function Disk({ diskBytes: total, diskFreeBytes: free }: MachineLoad) {
  if (total <= 0) return none;
  const note = `free of ${bytes(total)}`;
  return <Gauge label="Disk" share={1 - free / total} figure={bytes(free)} note={note} />;
}

function Identity({ broker, member, role, load, missing, isSilent }: Row) {
  const notes = [load?.host, member && hasPeers.value && broker].filter(Boolean).join(" · ");
  return (
    <>
      <span class="inline">
        <Name text={member ?? broker} />
        {role && <Badge tone={role === "master" ? "good" : "plain"}>{role}</Badge>}
        {isSilent && <Badge tone="bad">no answer</Badge>}
      </span>
      <small>
        <Name text={missing ? `${notes} ${sentence(missing)}`.trim() : notes} />
      </small>
    </>
  );
}

const identity: Column<Row> = {
  label: "Machine",
  kind: "main",
  cell: (row) => <Identity {...row} />,
};

function Backlog({ report, latest }: Row) {
  if (report) return <>{compact(report.counts.messages)}</>;
  if (!latest) return none;
  return (
    <>
      {compact(latest.messages)}
      <small>at {clock(latest.timeMs)}</small>
    </>
  );
}

const trafficColumns: Column<Row>[] = [
  { label: "Messages", kind: "number", cell: (row) => <Backlog {...row} /> },
  {
    label: "Clients",
    kind: "number",
    minor: true,
    cell: ({ clients }) => (clients === undefined ? none : count(clients)),
  },
];

const rateColumn = (label: string, of: (sample: Sample) => number): Column<Row> => ({
  label,
  kind: "number",
  minor: true,
  cell: ({ report, latest }) => (report && latest ? rate(of(latest)) : none),
});
const rateColumns = [
  rateColumn("In", (x) => x.inPerSecond),
  rateColumn("Out", (x) => x.outPerSecond),
];

const loadColumns: Column<Row>[] = [
  { label: "CPU", kind: "gauge", cell: ({ load }) => load && <Cpu {...load} /> },
  { label: "Memory", kind: "gauge", cell: ({ load }) => load && <Memory {...load} /> },
  { label: "Disk", kind: "gauge", cell: ({ load }) => load && <Disk {...load} /> },
  { label: "Version", cell: ({ version }) => (version ? <Name text={version} /> : none) },
];

/** isBehind reports whether another machine of the same cluster runs a later deployment. */
const isBehind = ({ deployment: own }: Row, all: Row[]) =>
  !!own &&
  all.some(
    ({ deployment }) => deployment?.cluster === own.cluster && deployment.number > own.number,
  );

const deploymentColumn = (all: Row[]): Column<Row> => ({
  label: "Deployment",
  cell(row) {
    if (!row.deployment) return none;
    const { number, author, timeMs, edited } = row.deployment;
    return (
      <>
        <span class="inline" title={dateTime(timeMs)}>
          {number}
          {isBehind(row, all) && <Badge tone="warn">behind</Badge>}
          {edited && <Badge tone="warn">edited</Badge>}
        </span>
        <small>
          <Name text={author} />
        </small>
      </>
    );
  },
});

function MachineTable({ rows }: { rows: Row[] }) {
  const page = pageOf(rows, "machines");
  const isDeployed = rows.some(({ deployment }) => deployment);
  const shown = [
    identity,
    ...(rows.some(({ report }) => report) ? trafficColumns : []),
    ...(rows.some(({ latest }) => latest) ? rateColumns : []),
    ...loadColumns,
    ...(isDeployed ? [deploymentColumn(rows)] : []),
  ];
  return (
    <Card title={rows.length > 1 ? "Machines" : "Machine"}>
      <Table rows={page.items} columns={shown} rowKey={(row) => `${row.broker} ${row.member}`} />
      <Pager
        name="machines"
        shown={page.items.length}
        total={page.total}
        more={paging("machines").offset + pageSize < page.total}
      />
    </Card>
  );
}

export const NetworkMachines = ({ of, histories }: { of: NetworkMap; histories?: Histories }) => (
  <MachineTable rows={rowsOf(of, histories)} />
);

/** An overview lists the machines of a network up to this size. The map's page has them all. */
const mostInOverview = 12;

const everyReading = (map: NetworkMap) => Math.max(5000, everySurvey(map));

/** Machines is the card of an overview. */
export function Machines() {
  const isSmall = (overview.value?.status.bridges.length ?? 0) <= 2 * mostInOverview;
  const map = useQuery("network", hasPeers.value && isSmall ? {} : null, everyReading).data;
  const all = map && rowsOf(map);
  if (all && all.length <= mostInOverview) return <MachineTable rows={all} />;
  const own = overview.value?.machines.map((machine) => rowOf(brokerName.value, machine)) ?? [];
  return <MachineTable rows={own} />;
}
