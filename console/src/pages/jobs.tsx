// Scheduled jobs.

import { usePermissionCheck } from "../api/access";
import { post } from "../api/client";
import { type Placed, useList } from "../api/lists";
import { mayAct } from "../api/permissions";
import { overview } from "../api/live";
import { useQuery } from "../api/query";
import type { Job } from "../api/schema";
import { dateTime, duration, exactDuration, plural, shortName } from "../format";
import { href, param } from "../route";
import { Action, Card, Count, DestinationLink, Empty, Name, PageHeader } from "../ui/basics";
import { ask } from "../ui/dialog";
import { type Column, PagedTable, paging, SearchField } from "../ui/table";
import { atLeast, Elsewhere, Incomplete, ViewSelect, withBroker } from "../ui/view";
import { onBrokers, remote, showsAll, view } from "../view";
import { BodyPreview } from "./contents";

function askToDelete({ id, destination, dueMs, broker: holder }: Placed<Job>) {
  const broker = remote(holder ?? view.value);
  ask({
    title: `Delete this job for ${shortName(destination)}${onBrokers(broker)}?`,
    body: (
      <>
        <p>
          Job <Name mono text={id} />, due at {dateTime(dueMs)}.
        </p>
        <p>Its message will not be delivered, now or later. This cannot be undone.</p>
      </>
    ),
    confirm: "Delete job",
    danger: true,
    run: () => post("jobs/delete", { id }, broker).then(() => "Deleted the job."),
  });
}

function Schedule({ job }: { job: Job }) {
  if (job.cron) return <Name mono text={job.cron} />;
  // Without AMQ_SCHEDULED_REPEAT, a period has no effect.
  if (Number(job.period) > 0 && Number(job.repeat ?? 0) !== 0)
    return <>every {exactDuration(Number(job.period))}</>;
  return <>{job.redelivery ? "redelivery" : "once"}</>;
}

function JobPreview({ of: { id, broker } }: { of: Placed<Job> }) {
  const holder = remote(broker ?? view.value);
  const message = useQuery("messages/scheduled", { id, bodyBytes: 160 }, 0, holder).data?.items[0];
  return <small>{message && <BodyPreview body={message.body} />}</small>;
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

const columns: Column<Placed<Job>>[] = [
  {
    label: "Destination",
    kind: "main",
    cell: (row) => (
      <>
        <DestinationLink name={row.destination} />
        {row.messageId && <JobPreview of={row} />}
        <small>
          <a href={href("job", { id: row.id, at: row.broker ?? view.value })}>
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
      <Action allowed={mayAct.value && !row.foreign} kind="danger" onClick={() => askToDelete(row)}>
        Delete
      </Action>
    ),
  },
];

export function JobsPage() {
  const result = useList("jobs", { search: param("search"), ...paging() }, showsAll.value, 5000);
  usePermissionCheck(result.data?.items.flatMap(({ broker }) => remote(broker) || []) ?? []);
  // A list has only the first jobs of a broker that has very many, so its total may be too low.
  const about = view.value
    ? result.data && `${atLeast(result.data)}${plural(result.data.total, "job")} listed`
    : plural(overview.value?.counts.scheduled ?? 0, "scheduled message");
  return (
    <>
      <PageHeader title="Scheduled jobs" beside={<ViewSelect />} about={about} />
      <Incomplete of={result.data} />
      <Elsewhere noun="scheduled message" count={({ counts }) => counts.scheduled} />
      <Card tools={<SearchField label="Search jobs" />}>
        <PagedTable
          result={result}
          rowKey={(row) => `${row.broker} ${row.id}`}
          columns={withBroker<Job>(columns)}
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
