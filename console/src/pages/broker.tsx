// The page about this broker: health, resources, members, connectors, bridges and certificates.

import { ConnectorSwitch } from "../actions/connectors";
import { overview } from "../api/live";
import { useQuery } from "../api/query";
import type { Bridge, Certificate, Overview, Status } from "../api/schema";
import { bytes, compact, count, dateTime, duration, plural, words } from "../format";
import { isUp } from "../map/graph";
import { param } from "../route";
import { Badge, Card, Count, Empty, Facts, Name, Notice, PageHeader, Stat } from "../ui/basics";
import { toneOf, worstOf } from "../ui/findings";
import { HistoryOf } from "../ui/history";
import { BridgeLink } from "../ui/incidents";
import { ReasonCounts } from "../ui/reasons";
import { type Column, PagedTable, pageOf, pageSize, SearchField, Table } from "../ui/table";
import { Members } from "./members";

function Usage(props: { label: string; used: number; limit: number; full?: boolean }) {
  const { label, used, limit, full } = props;
  const tone = full || (limit > 0 && used > 0.9 * limit) ? "warn" : undefined;
  return (
    <Stat label={label} value={bytes(used)} tone={tone}>
      {limit > 0 ? `of ${bytes(limit)}` : "no limit"}
      {limit > 0 && <progress aria-label={`${label} in use`} value={used} max={limit} />}
    </Stat>
  );
}

function Figures({ of: { status: s, counts } }: { of: Overview }) {
  return (
    <dl class="card stats">
      <Stat label="Messages" value={compact(counts.messages)}>
        {compact(counts.scheduled)} more scheduled
      </Stat>
      <Stat label="Connections" value={count(s.connections)}>
        {plural(counts.consumers, "consumer")}
      </Stat>
      <Stat label="Dead letters" value={compact(s.totals.deadLetters)}>
        since the start
      </Stat>
      <Usage label="Memory" used={s.memoryBytes} limit={s.memoryLimitBytes} />
      {s.storeUnavailable ? (
        <Stat label="Store" value="Unavailable">
          {s.storeUnavailable}
        </Stat>
      ) : s.persistent ? (
        <Usage label="Store" used={s.storeBytes} limit={s.storeLimitBytes} full={s.storeFull} />
      ) : (
        <Stat label="Store" value="None" />
      )}
      <Usage label="Temp store" used={s.tempBytes} limit={s.tempLimitBytes} full={s.tempFull} />
    </dl>
  );
}

/** blockage says why a running bridge does not forward, or is "". */
function blockage({ silentMs, parked }: Bridge): string {
  if (silentMs) return `no confirmation for ${duration(silentMs)}`;
  return parked[0] ? `${parked[0].destination} is paused: ${parked[0].reason}` : "";
}

function BridgeState({ bridge }: { bridge: Bridge }) {
  const resting = ["STOPPED", "DISCOVERING"].includes(bridge.state);
  const trouble = isUp(bridge) ? bridge.unseen || blockage(bridge) : bridge.error;
  return (
    <>
      <span class="inline">
        <Badge tone={isUp(bridge) ? "good" : resting ? "plain" : "bad"}>
          {words(bridge.state)}
        </Badge>
        <span class="muted">for {duration(bridge.sinceMs)}</span>
      </span>
      <small>{trouble && <Name text={trouble} />}</small>
    </>
  );
}

const knownPeer = (bridge: Bridge) => bridge.peer || bridge.lastPeer || "";

const bridgeColumns: Column<Bridge>[] = [
  {
    label: "Connector",
    kind: "main",
    cell: (row) => (
      <span class="inline">
        <Name text={row.name} />
        {row.duplex && <Badge>{row.accepted ? "duplex, the peer's" : "duplex"}</Badge>}
      </span>
    ),
  },
  {
    label: "Peer",
    kind: "wide",
    cell: (row) => (
      <>
        {knownPeer(row) ? <BridgeLink peer={knownPeer(row)} /> : <Name text={row.uri} />}
        <small>{knownPeer(row) && <Name text={row.uri} />}</small>
      </>
    ),
  },
  { label: "State", kind: "wide", cell: (row) => <BridgeState bridge={row} /> },
  { label: "Forwarded", kind: "number", cell: (row) => <Count n={row.forwarded} /> },
  { label: "Received", kind: "number", cell: (row) => <Count n={row.received} /> },
  { label: "In doubt", kind: "number", cell: (row) => <Count n={row.inDoubt} /> },
  {
    label: "Actions",
    kind: "actions",
    cell: (row) => !row.accepted && <ConnectorSwitch name={row.name} state={row.state} />,
  },
];

const certificateColumns: Column<Certificate>[] = [
  { label: "Subject", kind: "main", cell: (row) => <Name text={row.subject} /> },
  { label: "File", kind: "wide", cell: (row) => <Name text={`${row.file} (${row.use})`} /> },
  { label: "Valid until", kind: "time", cell: (row) => dateTime(Date.parse(row.notAfter)) },
  {
    label: "Time left",
    cell: (row) =>
      row.expiresInMs < 0 ? (
        <Badge tone="bad">expired</Badge>
      ) : (
        <Badge tone={row.expiring ? "warn" : "good"}>{duration(row.expiresInMs)}</Badge>
      ),
  },
];

const needsAttention = (bridge: Bridge) =>
  (bridge.state !== "RUNNING" && bridge.state !== "DISCOVERING") ||
  !!bridge.silentMs ||
  bridge.parked.length > 0;

const peerOf = (bridge: Bridge) => knownPeer(bridge) || bridge.uri;

/** Bridges has a search if the list is longer than a page, and then lists problems first. */
function Bridges({ all }: { all: Bridge[] }) {
  const long = all.length > pageSize;
  const search = param("search").trim().toLowerCase();
  const rows = long
    ? all
        .filter((row) => [row.name, peerOf(row), row.uri].join(" ").toLowerCase().includes(search))
        .toSorted(
          (x, y) =>
            Number(needsAttention(y)) - Number(needsAttention(x)) ||
            peerOf(x).localeCompare(peerOf(y)),
        )
    : all;
  const troubled = all.filter(needsAttention).length;
  const tools = long && (
    <>
      {troubled > 0 && <Badge tone="warn">{count(troubled)} not running or blocked</Badge>}
      <SearchField label="Find a bridge" />
    </>
  );
  return (
    <Card title="Bridges" tools={tools}>
      <PagedTable
        result={{ data: pageOf(rows) }}
        rowKey={(row) => JSON.stringify([row.name, row.uri, row.peer])}
        columns={bridgeColumns}
        empty={<Empty icon="network" title="No bridge forwards from this broker" />}
      />
    </Card>
  );
}

function Lists({ status: s }: { status: Status }) {
  return (
    <>
      <Bridges all={s.bridges} />
      <div class="columns">
        <Card title="Process">
          <Facts
            of={{
              Version: `Hopwire ${s.version}, with the defaults of ActiveMQ ${s.compat}`,
              "Broker id": s.id,
              "Process id": String(s.pid),
              "Data directory": s.dataFolder,
              "Free on its disk": s.persistent && s.storeFreeBytes >= 0 && bytes(s.storeFreeBytes),
            }}
          />
        </Card>
        <Card title="Transport connectors">
          <Table
            rows={s.connectors}
            rowKey={(row) => row.address}
            columns={[
              { label: "Name", kind: "main", cell: (row) => <Name text={row.name} /> },
              { label: "Address", kind: "wide", cell: (row) => <Name mono text={row.address} /> },
            ]}
          />
        </Card>
      </div>
      {s.certificates.length > 0 && (
        <Card title="Certificates">
          <Table
            rows={s.certificates}
            rowKey={(row) => row.use + row.file + row.subject + row.notAfter}
            columns={certificateColumns}
          />
        </Card>
      )}
      {s.reasons.length > 0 && (
        <Card title="Refused or discarded since the start">
          <ReasonCounts counts={s.reasons} />
        </Card>
      )}
    </>
  );
}

const maxWarnings = 5;

export function BrokerPage() {
  const attention = useQuery("attention", { local: true }, 5000).data;
  if (!overview.value) return null;
  const { status } = overview.value;
  const worst = worstOf(attention);
  const urgent = attention?.findings.filter(({ severity }) => severity !== "notice") ?? [];
  const unlisted = (attention?.critical ?? 0) + (attention?.warnings ?? 0) - maxWarnings;
  return (
    <>
      <PageHeader title={status.broker} about={`Running for ${duration(status.uptimeMs)}`}>
        {attention && <Badge tone={toneOf(worst)}>{worst ? "Needs attention" : "Healthy"}</Badge>}
      </PageHeader>
      {urgent.slice(0, maxWarnings).map(({ severity, part, subject, text }, i) => (
        <Notice key={i} tone={toneOf(severity)}>
          <Name text={`${subject ?? part}: ${text}.`} />
        </Notice>
      ))}
      {unlisted > 0 && <p class="muted">and {count(unlisted)} more</p>}
      <Figures of={overview.value} />
      {status.group && <Members group={status.group} />}
      <HistoryOf />
      <Lists status={status} />
    </>
  );
}
