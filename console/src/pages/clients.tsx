// Connections, with their consumers and producers.

import { Disconnect } from "../actions/connections";
import { type Placed, useList } from "../api/lists";
import { overview } from "../api/live";
import { useAskedBroker, useQuery } from "../api/query";
import type { Connection, Consumer, Producer } from "../api/schema";
import { bytes, duration, plural, rate } from "../format";
import { href, param } from "../route";
import {
  Badge,
  Card,
  ClientLink,
  Count,
  DestinationLink,
  Empty,
  Facts,
  Loaded,
  Name,
  none,
  PageHeader,
} from "../ui/basics";
import { flowColumns } from "../ui/load";
import { type Column, order, PagedTable, paging, SearchField } from "../ui/table";
import { atLeast, Elsewhere, Incomplete, ViewSelect, withBroker } from "../ui/view";
import { remote, showsAll, view } from "../view";

type Owner = { destination: string } | { clientId: string };

type Client = Placed<{ clientId: string; user?: string; address?: string }>;

/** namesOf puts first what a person recognises. A library's generated client id says nothing. */
function namesOf({ clientId, user, address }: Client): [title: string, note: string] {
  const place = [user, address].filter(Boolean).join(" at ");
  const isGenerated = /^ID:|^[0-9a-f]{8}-[0-9a-f]{4}-/.test(clientId);
  return isGenerated && place ? [place, clientId] : [clientId, place];
}

const clientLink = (row: Client) => (
  <ClientLink clientId={row.clientId} broker={row.broker} text={namesOf(row)[0]} />
);

const clientNote = (row: Client) => (
  <small class="one-line">
    <span>
      <Name text={namesOf(row)[1]} />
    </span>
  </small>
);

/** ownerColumn has the destination on a client's page, and the client on a destination's. */
function ownerColumn(owner: Owner): Column<Placed<Consumer | Producer>> {
  if ("clientId" in owner) {
    return {
      label: "Destination",
      kind: "main",
      cell: (row) => (row.destination ? <DestinationLink name={row.destination} /> : "any"),
    };
  }
  return {
    label: "Client",
    kind: "main",
    cell: (row) => (
      <>
        {clientLink(row)}
        {clientNote(row)}
      </>
    ),
  };
}

const consumerColumns: Column<Consumer>[] = [
  {
    label: "Options",
    kind: "wide",
    cell: (row) => (
      <span class="inline">
        {row.selector && <Name mono text={row.selector} />}
        {row.subscription && <Badge>durable</Badge>}
        {row.exclusive && <Badge>exclusive</Badge>}
        {row.browser && <Badge>browser</Badge>}
        {row.watcher && <Badge>watcher</Badge>}
        {row.slow && <Badge tone="warn">slow</Badge>}
      </span>
    ),
  },
  { label: "Prefetch", kind: "number", cell: (row) => <Count n={row.prefetch} /> },
  { label: "Unacknowledged", kind: "number", cell: (row) => <Count n={row.unacknowledged} /> },
  { label: "Pending", kind: "number", cell: (row) => <Count n={row.pending} /> },
  { label: "Dispatched", kind: "number", cell: (row) => <Count n={row.dispatched} /> },
  { label: "Acknowledged", kind: "number", cell: (row) => <Count n={row.acknowledged} /> },
];

/** isOfAll reports whether a list covers all brokers. A client is connected to only one. */
const isOfAll = (owner: Owner) => "destination" in owner && showsAll.value;

const keyOf = ({ broker, id }: Placed<{ id: string }>) => `${broker} ${id}`;

export function Consumers({ of }: { of: Owner }) {
  return (
    <PagedTable<Placed<Consumer>>
      result={useList("consumers", { ...of, ...paging("consumers") }, isOfAll(of))}
      name="consumers"
      rowKey={keyOf}
      columns={withBroker<Consumer>([ownerColumn(of), ...consumerColumns], isOfAll(of))}
      empty={<Empty icon="plug" title="No consumers" />}
    />
  );
}

const producerColumns: Column<Producer>[] = [
  { label: "Id", kind: "wide", cell: (row) => <Name mono text={row.id} /> },
  {
    label: "Window",
    kind: "number",
    cell: (row) => (row.windowBytes ? bytes(row.windowBytes) : none),
  },
];

export function Producers({ of }: { of: Owner }) {
  return (
    <PagedTable<Placed<Producer>>
      result={useList("producers", { ...of, ...paging("producers") }, isOfAll(of))}
      name="producers"
      rowKey={keyOf}
      columns={withBroker<Producer>([ownerColumn(of), ...producerColumns], isOfAll(of))}
      empty={<Empty icon="plug" title="No producers" />}
    />
  );
}

function CloseButton({ connection }: { connection: Placed<Connection> }) {
  const asked = useAskedBroker();
  const { id, clientId, broker = asked } = connection;
  return <Disconnect id={id} name={clientId || id} broker={remote(broker)} />;
}

function total(label: string, key: "sent" | "delivered" | "consumers" | "unacknowledged") {
  const column: Column<Connection> = {
    label,
    kind: "number",
    sort: key,
    minor: key !== "unacknowledged",
    cell: (row) => <Count n={row[key]} />,
  };
  return column;
}

/** unlessDuplex hides the zeros of a bridge, because a duplex one counts its messages itself. */
const unlessDuplex = (column: Column<Connection>): Column<Connection> => ({
  ...column,
  cell: (row) => (row.peer && row.sent === 0 ? none : column.cell(row)),
});

const connectionColumns: Column<Placed<Connection>>[] = [
  {
    label: "Client",
    kind: "main",
    sort: "name",
    cell: (row) => (
      <>
        <span class="inline">
          {clientLink(row)}
          {row.peer && <Badge>bridge</Badge>}
          {row.watchers ? <Badge>{plural(row.watchers, "watcher")}</Badge> : null}
          {row.tls && <Badge tone="good">TLS</Badge>}
        </span>
        {clientNote(row)}
      </>
    ),
  },
  { label: "Protocol", sort: "protocol", cell: (row) => row.protocol },
  ...[...flowColumns, total("Sent", "sent"), total("Delivered", "delivered")].map(unlessDuplex),
  total("Unacknowledged", "unacknowledged"),
  total("Consumers", "consumers"),
  { label: "Connected", kind: "number", sort: "sinceMs", cell: (row) => duration(row.sinceMs) },
  { label: "Actions", kind: "actions", cell: (row) => <CloseButton connection={row} /> },
];

export function ConnectionsPage() {
  const result = useList("connections", { search: param("search"), ...order(), ...paging() });
  const counts = overview.value?.counts;
  const about = view.value
    ? result.data && atLeast(result.data) + plural(result.data.total, "connection")
    : counts && `${plural(counts.consumers, "consumer")}, ${plural(counts.producers, "producer")}`;
  return (
    <>
      <PageHeader title="Connections" beside={<ViewSelect />} about={about} />
      <Incomplete of={result.data} />
      <Elsewhere noun="connection" count={(report) => report.connections} />
      <Card tools={<SearchField label="Search connections" />}>
        <PagedTable
          result={result}
          rowKey={keyOf}
          columns={withBroker<Connection>(connectionColumns)}
          empty={<Empty icon="plug" title="No client is connected" />}
        />
      </Card>
    </>
  );
}

function ConnectionDetails({ of }: { of: Connection }) {
  const broker = useAskedBroker();
  return (
    <>
      <Card>
        <Facts
          of={{
            Broker: broker,
            "Connection id": of.id,
            User: of.user,
            Address: of.address,
            Connector: of.connector + (of.tls ? ", with TLS" : ""),
            "Through member": of.member,
            Protocol: of.protocol,
            "Bridge of": of.peer,
            Failover: of.failover ? "yes" : "no",
            Connected: duration(of.sinceMs),
            Sent: `${plural(of.sent, "message")}, now ${rate(of.inPerSecond)}`,
            Delivered: `${plural(of.delivered, "message")}, now ${rate(of.outPerSecond)}`,
          }}
        />
      </Card>
      <Card title="Consumers">
        <Consumers of={{ clientId: of.clientId }} />
      </Card>
      <Card title="Producers">
        <Producers of={{ clientId: of.clientId }} />
      </Card>
    </>
  );
}

export function ConnectionPage() {
  const clientId = param("clientId");
  const result = useQuery("connections", { search: clientId, limit: 1000 });
  const connection = result.data?.items.find((item) => item.clientId === clientId);
  const gone = (
    <Card>
      <Empty icon="plug" title="This client is not connected" />
    </Card>
  );
  return (
    <>
      <PageHeader title={clientId} parent={{ label: "Connections", href: href("connections") }}>
        {connection && <CloseButton connection={connection} />}
      </PageHeader>
      <Loaded result={result}>
        {() => (connection ? <ConnectionDetails of={connection} /> : gone)}
      </Loaded>
    </>
  );
}
