// One broker at a glance: what needs attention, its rates, its largest queues and its limits.

import { overview } from "../api/live";
import { useQuery } from "../api/query";
import type { Attention, DestinationDetail, Overview } from "../api/schema";
import { asking, useVerdicts } from "../api/verdicts";
import { bytes, compact, count, duration, plural, rate } from "../format";
import { href } from "../route";
import { Badge, Card, Count, DestinationLink, Empty, none, PageHeader, Stat } from "../ui/basics";
import { FindingList } from "../ui/finding";
import { toneOf, worstOf } from "../ui/findings";
import { HistoryOf } from "../ui/history";
import { Limits } from "../ui/limits";
import { flowColumns, oldest } from "../ui/load";
import { type Column, Table } from "../ui/table";
import { Machines } from "./machines";
import { Members } from "./members";

/** useAttention returns this broker's findings, with the causes that the network gives. */
function useAttention(): Attention | undefined {
  const answer = useQuery("attention", { local: true }, 3000).data;
  const local = answer?.byCause ?? answer;
  const verdictOn = useVerdicts(!!local?.findings.some(({ unconsumed }) => unconsumed));
  if (!local) return undefined;
  const findings = local.findings.map((finding) => {
    const verdict = finding.unconsumed ? verdictOn(finding.subject ?? "") : undefined;
    if (verdict !== asking) return verdict ?? finding;
    const text = `${asking} about ${plural(finding.count, "message")}`;
    return { ...finding, text, summary: text, reason: "", fix: "" };
  });
  return { ...local, findings };
}

function StoreFigure({ status: s }: Overview) {
  if (s.storeUnavailable) {
    return (
      <Stat label="Store" value="Unavailable" tone="bad">
        {s.storeUnavailable}
      </Stat>
    );
  }
  return (
    <Stat label="Store" value={s.persistent ? bytes(s.storeBytes) : "None"}>
      {bytes(s.memoryBytes)} in memory
    </Stat>
  );
}

function Figures({ of }: { of: Overview }) {
  const { status: s, counts } = of;
  const latest = useQuery("history", { rangeMs: 60_000 }).data?.samples.at(-1);
  return (
    <dl class="card stats">
      <Stat label="In" value={latest ? rate(latest.inPerSecond) : "–"}>
        {compact(s.totals.enqueued)} since the start
      </Stat>
      <Stat label="Out" value={latest ? rate(latest.outPerSecond) : "–"}>
        {compact(s.totals.dequeued)} since the start
      </Stat>
      <Stat label="In queues" value={compact(counts.messages)}>
        {compact(counts.scheduled)} more scheduled
      </Stat>
      <Stat label="Connections" value={count(s.connections)}>
        {plural(counts.consumers, "consumer")}
      </Stat>
      <Stat label="Dead letters" value={compact(s.totals.deadLetters)}>
        since the start
      </Stat>
      <StoreFigure {...of} />
    </dl>
  );
}

const queueColumns: Column<DestinationDetail>[] = [
  { label: "Queue", kind: "main", cell: (row) => <DestinationLink name={row.name} /> },
  { label: "Messages", kind: "number", cell: (row) => <Count n={row.size} /> },
  ...flowColumns.map((column) => ({ ...column, sort: undefined })),
  { label: "Oldest", kind: "number", minor: true, cell: (row) => oldest(row) || none },
];

function LargestQueues() {
  const params = { kind: ["queue"], sort: "size", descending: true, limit: 6 };
  const queues = useQuery("destinations", params).data?.items;
  return (
    <Card title="Largest queues" tools={<a href={href("queues")}>All queues</a>}>
      {queues?.length === 0 ? (
        <Empty icon="queue" title="No queues yet">
          A queue appears when a client first uses it.
        </Empty>
      ) : (
        <Table rows={queues ?? []} rowKey={(row) => row.name} columns={queueColumns} />
      )}
    </Card>
  );
}

/** OverviewPage is the first page of a broker without bridges, and begins the page of any. */
export function OverviewPage() {
  const attention = useAttention();
  if (!overview.value) return null;
  const { status } = overview.value;
  const worst = worstOf(attention);
  const members = status.group && <Members group={status.group} />;
  const isGroupAtRisk = status.group?.members.some(({ condition }) => condition !== "ok");
  return (
    <>
      <PageHeader title={status.broker} about={`Running for ${duration(status.uptimeMs)}`}>
        {attention && <Badge tone={toneOf(worst)}>{worst ? "Needs attention" : "Healthy"}</Badge>}
      </PageHeader>
      {attention && attention.findings.length > 0 && <FindingList of={attention} />}
      {isGroupAtRisk && members}
      <Figures of={overview.value} />
      <Machines />
      <div class="columns top">
        <LargestQueues />
        <Limits all={status.limits} />
      </div>
      {!isGroupAtRisk && members}
      <HistoryOf />
    </>
  );
}
