// Scheduled jobs.

import { post } from "../api/client";
import { overview } from "../api/live";
import { useQuery } from "../api/query";
import type { Job } from "../api/schema";
import { dateTime, duration, plural, shortName } from "../format";
import { href, param } from "../route";
import { Action, Card, Count, DestinationLink, Empty, Name, PageHeader } from "../ui/basics";
import { ask } from "../ui/dialog";
import { type Column, PagedTable, paging, SearchField } from "../ui/table";

function askToDelete({ id, destination }: Job) {
  ask({
    title: `Delete this job for ${shortName(destination)}?`,
    body: <p>Its message will not be delivered. This cannot be undone.</p>,
    confirm: "Delete job",
    danger: true,
    run: () => post("jobs/delete", { id }).then(() => "Deleted the job."),
  });
}

function Schedule({ job }: { job: Job }) {
  if (job.cron) return <Name mono text={job.cron} />;
  if (Number(job.period) > 0) return <>every {duration(Number(job.period))}</>;
  return <>{job.redelivery ? "redelivery" : "once"}</>;
}

function Due({ dueMs }: { dueMs: number }) {
  const left = dueMs - (overview.value?.nowMs ?? dueMs);
  return (
    <>
      {dateTime(dueMs)}
      <small>{left > 0 ? `in ${duration(left)}` : "now"}</small>
    </>
  );
}

const columns: Column<Job>[] = [
  {
    label: "Destination",
    kind: "main",
    cell: (row) => (
      <>
        <DestinationLink name={row.destination} />
        <small>
          <a href={href("job", { id: row.id })}>
            <Name mono text={row.id} />
          </a>
        </small>
      </>
    ),
  },
  { label: "Next delivery", kind: "time", cell: (row) => <Due dueMs={row.dueMs} /> },
  { label: "Schedule", cell: (row) => <Schedule job={row} /> },
  { label: "Delivered", kind: "number", cell: (row) => <Count n={row.fired} /> },
  {
    label: "Actions",
    kind: "actions",
    cell: (row) => (
      <Action kind="danger" onClick={() => askToDelete(row)}>
        Delete
      </Action>
    ),
  },
];

export function JobsPage() {
  const scheduled = overview.value?.counts.scheduled ?? 0;
  return (
    <>
      <PageHeader title="Scheduled jobs" about={plural(scheduled, "scheduled message")} />
      <Card tools={<SearchField label="Search jobs" />}>
        <PagedTable
          result={useQuery("jobs", { search: param("search"), ...paging() }, 5000)}
          rowKey={(row) => row.id}
          columns={columns}
          empty={
            <Empty icon="clock" title="No scheduled jobs">
              With <code>schedulerSupport</code>, a message that has a delay, a period or a cron
              expression waits here.
            </Empty>
          }
        />
      </Card>
    </>
  );
}
