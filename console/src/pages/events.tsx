// The latest lines of the broker's log, and the incidents of its history.

import { showsMaster } from "../api/live";
import { useQuery } from "../api/query";
import type { Event } from "../api/schema";
import { dateTime } from "../format";
import { param } from "../route";
import { Badge, Card, Empty, Name, PageHeader } from "../ui/basics";
import { incidentColumns, incidentKey, summaryOf } from "../ui/incidents";
import { ReasonCode } from "../ui/reasons";
import { Choice, type Column, noMatch, PagedTable, pageOf, SearchField } from "../ui/table";

function Line({ event }: { event: Event }) {
  const { level, text, fields } = event;
  const reason = fields.find(({ name, value }) => name === "reason" && /^[A-Z_]+$/.test(value));
  const what = fields.find(({ name }) => name === "what");
  return (
    <>
      <span class="inline">
        {level !== "INFO" && (
          <Badge tone={level === "WARN" ? "warn" : "bad"}>{level.toLowerCase()}</Badge>
        )}
        <Name text={text} />
        {reason && <ReasonCode code={reason.value} />}
      </span>
      {what && (
        <p class="detail">
          <Name text={what.value} />
        </p>
      )}
      <small class="inline">
        {fields
          .filter((field) => field !== reason && !["broker", "what", "at"].includes(field.name))
          .map(({ name, value }, i) => (
            <span key={i} class="pair">
              {name} <Name text={value} />
            </span>
          ))}
      </small>
    </>
  );
}

const columns: Column<Event>[] = [
  { label: "Time", kind: "time", cell: (row) => <span class="muted">{dateTime(row.timeMs)}</span> },
  { label: "Event", kind: "main", cell: (row) => <Line event={row} /> },
];

function matches({ level, text, fields }: Event): boolean {
  const all = [text, ...fields.map(({ value }) => value)].join(" ").toLowerCase();
  return all.includes(param("search").toLowerCase()) && (!param("filter") || level !== "INFO");
}

function Log() {
  const { data, error } = useQuery("events", {}, 3000);
  return (
    <PagedTable
      result={{ data: data && pageOf(data.filter(matches).toReversed()), error }}
      rowKey={(row) => String(row.sequence)}
      columns={columns}
      empty={<Empty icon="pulse" title="Nothing has been logged yet" />}
    />
  );
}

function Incidents() {
  const { data, error } = useQuery("history", { maxSamples: 1 }, 5000);
  const search = param("search").toLowerCase();
  const rows = data?.incidents.filter((x) =>
    [summaryOf(x), x.reason, x.text, x.by].join(" ").toLowerCase().includes(search),
  );
  return (
    <PagedTable
      result={{ data: rows && pageOf(rows.toReversed()), error }}
      rowKey={incidentKey}
      columns={incidentColumns}
      empty={noMatch}
    />
  );
}

export function EventsPage() {
  const incidents = param("filter") === "incidents";
  const tools = (
    <>
      <SearchField label="Search events" />
      <Choice
        label="Level"
        name="filter"
        options={[
          ["", "All"],
          ["warnings", "Warnings and errors"],
          ["incidents", "Incidents"],
        ]}
      />
    </>
  );
  const about = incidents
    ? "The incidents of the last 24 hours, also from before a restart, newest first."
    : `The latest lines of ${showsMaster.value ? "the master" : "this broker"}'s log, newest first.`;
  return (
    <>
      <PageHeader title="Events" about={about} />
      <Card tools={tools}>{incidents ? <Incidents /> : <Log />}</Card>
    </>
  );
}
