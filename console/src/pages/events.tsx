// The latest lines of the broker's log, and the incidents of its history.

import { overview, showsMaster } from "../api/live";
import { useQuery } from "../api/query";
import type { Event } from "../api/schema";
import { dateTime } from "../format";
import { href, param } from "../route";
import { Badge, Card, Empty, Name, PageHeader } from "../ui/basics";
import { incidentColumns, incidentKey, summaryOf } from "../ui/incidents";
import { ReasonCode } from "../ui/reasons";
import { Choice, type Column, noMatch, PagedTable, pageOf, SearchField, Table } from "../ui/table";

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

/** keyOf tells the lines of two members apart. */
const keyOf = ({ sequence, timeMs }: Event) => `${sequence} ${timeMs}`;

function Log() {
  const { data, error } = useQuery("events", {}, 3000);
  // The master may have been restarted since an outage that this slave has seen.
  const own = useQuery("events/slave", showsMaster.value ? {} : null, 3000).data ?? [];
  const all = data && [...data, ...(showsMaster.value ? own : [])];
  const rows = all?.filter(matches).toSorted((x, y) => x.timeMs - y.timeMs);
  const isMember = !!overview.value?.status.group;
  return (
    <>
      <PagedTable
        result={{ data: rows && pageOf(rows.toReversed()), error }}
        rowKey={keyOf}
        columns={columns}
        empty={<Empty icon="pulse" title="Nothing has been logged yet" />}
      />
      {isMember && data?.[0] && (
        <p class="footnote">
          The master's lines begin at {dateTime(data[0].timeMs)}. For an earlier outage, see the{" "}
          <a href={href("events", { filter: "incidents" })}>incidents</a>, or the console of a
          member that has kept running.
        </p>
      )}
    </>
  );
}

/** A slave's page has this many warnings. */
const latestWarnings = 10;

/** SlaveWarnings has what a slave has logged about its group. It needs no master. */
export function SlaveWarnings() {
  const { data = [] } = useQuery("events/slave", {}, 3000);
  const rows = data.filter(({ level }) => level !== "INFO").slice(-latestWarnings);
  if (rows.length === 0) return null;
  return (
    <Card title="Latest warnings">
      <Table rows={rows.toReversed()} rowKey={keyOf} columns={columns} />
    </Card>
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
    : `The latest lines of ${showsMaster.value ? "the master's log, and this member's about its group" : "this broker's log"}, newest first.`;
  return (
    <>
      <PageHeader title="Events" about={about} />
      <Card tools={tools}>{incidents ? <Incidents /> : <Log />}</Card>
    </>
  );
}
