// The dead letter queues that have messages, with one button to retry them all.

import { askToApply, askToRetryAll } from "../actions/messages";
import { queueScope } from "../actions/scope";
import { type Coverage, listOfNames } from "../api/coverage";
import { type Destination, useDestinationList } from "../api/lists";
import { usesOf } from "../api/permissions";
import { isDeadLetterQueue, plural } from "../format";
import { destinationHref } from "../route";
import { Action, Card, Count, Empty, Name, none, PageHeader } from "../ui/basics";
import { oldest } from "../ui/load";
import { type Column, PagedTable, pageOf } from "../ui/table";
import { atLeast, Incomplete, OnlyOneBroker, ViewSelect } from "../ui/view";
import { view } from "../view";

/** The page asks for this many queues, the largest first. */
const maxQueues = 500;

function columnsOf(broker: string, coverage: Coverage): Column<Destination>[] {
  const holders = ({ parts = [] }: Destination) =>
    listOfNames(parts.filter(({ size }) => size > 0).map((part) => `${part.broker}: ${part.size}`));
  return [
    {
      label: "Queue",
      kind: "main",
      cell: (row) => (
        <>
          <a href={destinationHref(row.name)}>
            <Name text={row.physicalName} />
          </a>
          <small>{row.parts && <Name text={holders(row)} />}</small>
        </>
      ),
    },
    { label: "Messages", kind: "number", cell: (row) => <Count n={row.size} /> },
    { label: "Oldest", kind: "number", cell: (row) => oldest(row) || none },
    {
      label: "Actions",
      kind: "actions",
      cell: (row) => (
        <Action
          allowed={usesOf(row).manage}
          onClick={() => askToApply("retry", queueScope(row, broker, coverage))}
        >
          Retry
        </Action>
      ),
    },
  ];
}

export function DeadLettersPage() {
  const broker = view.value;
  const { data, error } = useDestinationList({
    kind: ["queue"],
    search: "DLQ",
    filter: "nonEmpty",
    sort: "size",
    descending: true,
    limit: maxQueues,
  });
  const queues = data?.items.filter((row) => row.getsDeadLetters || isDeadLetterQueue(row.name));
  const total = queues?.reduce((sum, { size }) => sum + size, 0) ?? 0;
  const isCut = !!data && data.total > data.items.length;
  const about = `${isCut ? "at least " : atLeast(data)}${plural(total, "dead letter")}`;
  const scopes =
    queues?.filter((row) => usesOf(row).manage).map((row) => queueScope(row, broker, data)) ?? [];
  return (
    <>
      <PageHeader title="Dead letters" beside={<ViewSelect />} about={queues && about}>
        {total > 0 && !isCut && (
          <Action
            allowed={scopes.length > 0}
            kind="primary"
            onClick={() => askToRetryAll(scopes, broker)}
          >
            Retry all
          </Action>
        )}
      </PageHeader>
      <Incomplete of={data} />
      <OnlyOneBroker>Each broker has its own dead letters.</OnlyOneBroker>
      <Card>
        <PagedTable
          result={{ data: queues && pageOf(queues), error }}
          columns={columnsOf(broker, data ?? {})}
          rowKey={(row) => row.name}
          empty={<Empty icon="check" title="No dead letters were found" />}
        />
        <p class="footnote">
          {isCut && `These are the ${maxQueues} largest queues. `}A queue's page groups its dead
          letters by origin and cause. A dead letter queue without <code>DLQ</code> in its name is
          listed only under Queues.
        </p>
      </Card>
    </>
  );
}
