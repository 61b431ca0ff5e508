// The latest lines of the broker's log.

import { useQuery } from "../api/query";
import type { Event } from "../api/schema";
import { dateTime } from "../format";
import { param } from "../route";
import { Badge, Card, Empty, Name, PageHeader } from "../ui/basics";
import { ReasonCode } from "../ui/reasons";
import { Choice, type Column, PagedTable, pageOf, SearchField } from "../ui/table";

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

export function EventsPage() {
  const { data, error } = useQuery("events", {}, 3000);
  const tools = (
    <>
      <SearchField label="Search events" />
      <Choice
        label="Level"
        name="filter"
        options={[
          ["", "All"],
          ["warnings", "Warnings and errors"],
        ]}
      />
    </>
  );
  return (
    <>
      <PageHeader title="Events" about="The latest lines of this broker's log, newest first." />
      <Card tools={tools}>
        <PagedTable
          result={{ data: data && pageOf(data.filter(matches).toReversed()), error }}
          rowKey={(row) => String(row.sequence)}
          columns={columns}
          empty={<Empty icon="pulse" title="Nothing has been logged yet" />}
        />
      </Card>
    </>
  );
}
