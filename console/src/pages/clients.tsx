// Connections, with their consumers and producers.

import { post } from "../api/client";
import { overview } from "../api/live";
import { useQuery } from "../api/query";
import type { Connection, Consumer, Producer } from "../api/schema";
import { bytes, duration, plural } from "../format";
import { go, href, param } from "../route";
import {
  Action,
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
import { ask } from "../ui/dialog";
import { type Column, PagedTable, paging, SearchField } from "../ui/table";

type Owner = { destination: string } | { clientId: string };

/** ownerColumn has the destination on a client's page, and the client on a destination's. */
function ownerColumn(owner: Owner): Column<Consumer | Producer> {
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
        <ClientLink clientId={row.clientId} />
        <small>
          <Name text={row.user ? `${row.user} at ${row.address}` : row.address} />
        </small>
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

export function Consumers({ of }: { of: Owner }) {
  return (
    <PagedTable<Consumer>
      result={useQuery("consumers", { ...of, ...paging("consumers") })}
      name="consumers"
      rowKey={(row) => row.id}
      columns={[ownerColumn(of), ...consumerColumns]}
      empty={<Empty icon="plug" title="No consumers" />}
    />
  );
}

export function Producers({ of }: { of: Owner }) {
  return (
    <PagedTable<Producer>
      result={useQuery("producers", { ...of, ...paging("producers") })}
      name="producers"
      rowKey={(row) => row.id}
      columns={[
        ownerColumn(of),
        { label: "Id", kind: "wide", cell: (row) => <Name mono text={row.id} /> },
        {
          label: "Window",
          kind: "number",
          cell: (row) => (row.windowBytes ? bytes(row.windowBytes) : none),
        },
      ]}
      empty={<Empty icon="plug" title="No producers" />}
    />
  );
}

function CloseButton({ connection }: { connection: Connection }) {
  const name = connection.clientId || connection.id;
  const close = () =>
    ask({
      title: `Close the connection of ${name}?`,
      body: <p>Its unacknowledged messages are redelivered. A failover client reconnects.</p>,
      confirm: "Close connection",
      danger: true,
      async run() {
        await post("connections/close", { id: connection.id });
        if (param("clientId")) go(href("connections"));
        return `Closed the connection of ${name}.`;
      },
    });
  return (
    <Action kind="danger" onClick={close}>
      Disconnect
    </Action>
  );
}

const connectionColumns: Column<Connection>[] = [
  {
    label: "Client id",
    kind: "main",
    cell: (row) => (
      <span class="inline">
        <ClientLink clientId={row.clientId} />
        {row.peer && <Badge>bridge</Badge>}
        {row.tls && <Badge tone="good">TLS</Badge>}
      </span>
    ),
  },
  { label: "User", minor: true, cell: (row) => (row.user ? <Name text={row.user} /> : none) },
  { label: "Address", kind: "wide", cell: (row) => <Name text={row.address} /> },
  { label: "Connected", minor: true, kind: "number", cell: (row) => duration(row.sinceMs) },
  { label: "Consumers", kind: "number", cell: (row) => <Count n={row.consumers} /> },
  { label: "Producers", kind: "number", cell: (row) => <Count n={row.producers} /> },
  { label: "Unacknowledged", kind: "number", cell: (row) => <Count n={row.unacknowledged} /> },
  { label: "Actions", kind: "actions", cell: (row) => <CloseButton connection={row} /> },
];

export function ConnectionsPage() {
  const counts = overview.value?.counts;
  const about =
    counts && `${plural(counts.consumers, "consumer")}, ${plural(counts.producers, "producer")}`;
  return (
    <>
      <PageHeader title="Connections" about={about} />
      <Card tools={<SearchField label="Search connections" />}>
        <PagedTable
          result={useQuery("connections", { search: param("search"), ...paging() })}
          rowKey={(row) => row.id}
          columns={connectionColumns}
          empty={<Empty icon="plug" title="No client is connected" />}
        />
      </Card>
    </>
  );
}

function ConnectionDetails({ of }: { of: Connection }) {
  return (
    <>
      <Card>
        <Facts
          of={{
            "Connection id": of.id,
            User: of.user,
            Address: of.address,
            Connector: of.connector + (of.tls ? ", with TLS" : ""),
            Protocol: of.protocol,
            "Bridge of": of.peer,
            Failover: of.failover ? "yes" : "no",
            Connected: duration(of.sinceMs),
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
