// The list of this broker's bridges, and the history of those to one peer.

import { ConnectorSwitch } from "../actions/connectors";
import { overview } from "../api/live";
import { useAskedBroker } from "../api/query";
import type { Bridge, Incoming } from "../api/schema";
import { count, duration, words } from "../format";
import { isUp } from "../map/graph";
import { href, param } from "../route";
import { Badge, Card, Count, Empty, Name, PageHeader } from "../ui/basics";
import { HistoryOf } from "../ui/history";
import { BridgeLink } from "../ui/incidents";
import { type Column, PagedTable, pageOf, pageSize, SearchField } from "../ui/table";
import { onBrokers } from "../view";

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
    <Card tools={tools}>
      <PagedTable
        result={{ data: pageOf(rows) }}
        rowKey={(row) => JSON.stringify([row.name, row.uri, row.peer])}
        columns={bridgeColumns}
        empty={
          <Empty icon="network" title="No bridge forwards from this broker">
            A <code>networkConnector</code> links it to others.
          </Empty>
        }
      />
    </Card>
  );
}

const incomingColumns: Column<Incoming>[] = [
  {
    label: "Peer",
    kind: "main",
    cell: (row) => (
      <>
        <BridgeLink peer={row.peer} />
        <small>
          <Name text={row.address} />
        </small>
      </>
    ),
  },
  {
    label: "State",
    kind: "wide",
    cell: (row) => (
      <span class="inline">
        <Badge tone={row.away ? "bad" : "good"}>{row.away ? "away" : "connected"}</Badge>
        <span class="muted">for {duration(row.sinceMs)}</span>
      </span>
    ),
  },
  { label: "Received", kind: "number", cell: (row) => <Count n={row.received} /> },
];

export function BridgesPage() {
  const incoming = overview.value?.status.incoming ?? [];
  return (
    <>
      <PageHeader title="Bridges" />
      <Bridges all={overview.value?.status.bridges ?? []} />
      {incoming.length > 0 && (
        <Card title="Bridges from other brokers">
          <PagedTable
            name="incoming"
            result={{ data: pageOf(incoming, "incoming") }}
            rowKey={(row) => `${row.peerId} ${row.clientId}`}
            columns={incomingColumns}
            empty={null}
          />
        </Card>
      )}
    </>
  );
}

export function BridgePage() {
  const name = param("name");
  const broker = useAskedBroker();
  return (
    <>
      <PageHeader
        title={`Bridge to ${name}${onBrokers(broker)}`}
        parent={{ label: "Bridges", href: href("bridges") }}
      />
      <HistoryOf bridge={name} />
    </>
  );
}
