// The page about this broker: its overview, its process, its connectors and its certificates.

import { hasBridges, overview, showsMaster } from "../api/live";
import type { Certificate, Status } from "../api/schema";
import { bytes, dateTime, duration } from "../format";
import { Badge, Card, Facts, Name, PageHeader } from "../ui/basics";
import { ReasonCounts } from "../ui/reasons";
import { type Column, Table } from "../ui/table";
import { OverviewPage } from "./overview";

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

function Lists({ status: s }: { status: Status }) {
  return (
    <>
      <div class="columns">
        <Card title={showsMaster.value ? `Process of the master ${s.group?.address}` : "Process"}>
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

export function BrokerPage() {
  if (!overview.value) return null;
  const { status } = overview.value;
  return (
    <>
      {/* Without bridges, the overview is the first page. */}
      {hasBridges.value ? <OverviewPage /> : <PageHeader title={status.broker} />}
      <Lists status={status} />
    </>
  );
}
