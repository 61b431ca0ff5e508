// Each broker's part of a queue or topic.

import { setPaused } from "../actions/destinations";
import { listOfNames } from "../api/coverage";
import type { Destination, Part } from "../api/lists";
import { usesOf } from "../api/permissions";
import { isTopic } from "../format";
import { destinationHref } from "../route";
import { Action, Badge, Card, Count, Name, Notice } from "../ui/basics";
import { type Column, PagedTable, pageOf } from "../ui/table";
import { allBrokers } from "../view";

/** largestFirst also keeps the order of equal parts the same from one answer to the next. */
export const largestFirst = (parts: Part[]) =>
  parts.toSorted((x, y) => y.backlog - x.backlog || x.broker.localeCompare(y.broker));

function figure(
  label: string,
  key: Exclude<keyof Part, "broker" | "paused" | "cutoff">,
): Column<Part> {
  return { label, kind: "number", cell: (row) => <Count n={row[key] ?? 0} /> };
}

export function PartsTab({ of: { name, parts = [] } }: { of: Destination }) {
  const broker: Column<Part> = {
    label: "Broker",
    kind: "main",
    cell: (row) => (
      <span class="inline">
        <a href={destinationHref(name, row.broker)}>
          <Name text={row.broker} />
        </a>
        {row.paused && <Badge tone="warn">paused</Badge>}
      </span>
    ),
  };
  const load = isTopic(name)
    ? [figure("Backlog", "backlog")]
    : [figure("Messages", "size"), figure("In flight", "inFlight")];
  const columns = [
    broker,
    ...load,
    figure("Scheduled", "scheduled"),
    figure("Consumers", "consumers"),
    figure("Producers", "producers"),
  ];
  return (
    <Card>
      <PagedTable
        result={{ data: pageOf(largestFirst(parts)) }}
        columns={columns}
        rowKey={(row) => row.broker}
        empty={null}
      />
    </Card>
  );
}

/** PartlyPaused warns that the other brokers go on delivering. */
export function PartlyPaused({ of }: { of: Destination }) {
  const { name, partlyPaused, parts = [] } = of;
  if (!partlyPaused) return null;
  const names = (paused: boolean) =>
    listOfNames(parts.filter((part) => !!part.paused === paused).map(({ broker }) => broker));
  return (
    <Notice tone="warn">
      <span class="inline">
        <Name text={`Paused on ${names(true)}, but not on ${names(false)}.`} />
        <Action allowed={usesOf(of).manage} onClick={() => setPaused(name, false, allBrokers)}>
          Resume on all brokers
        </Action>
      </span>
    </Notice>
  );
}
