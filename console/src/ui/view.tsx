// The choice of the brokers that a page shows, and the notes about what the page leaves out.

import { type Coverage, gapsOf, isPartial, listOfNames } from "../api/coverage";
import type { Placed } from "../api/lists";
import { brokerName, hasPeers } from "../api/live";
import { everySurvey, useQuery } from "../api/query";
import type { MapReport, Unanswered } from "../api/schema";
import { plural } from "../format";
import { allBrokers, choose, showsAll, view } from "../view";
import { Name, Notice } from "./basics";
import type { Column } from "./table";

/** What is on other brokers is only a hint, so it is asked for seldom. */
const seldom = (answer: Parameters<typeof everySurvey>[0]) => 5 * everySurvey(answer);

interface SelectProps {
  label: string;
  value: string;
  names: string[];
  withAll?: boolean;
  onChange: (broker: string) => void;
}

export function BrokerSelect({ label, value, names, withAll, onChange }: SelectProps) {
  const sorted = [...new Set([...names, value])]
    .filter((name) => name !== allBrokers)
    .toSorted((x, y) => x.localeCompare(y, "en", { numeric: true }));
  return (
    <select
      class="brokers"
      aria-label={label}
      value={value}
      onChange={(event) => onChange(event.currentTarget.value)}
    >
      {withAll && <option value={allBrokers}>All brokers</option>}
      {sorted.map((name) => (
        <option key={name} value={name}>
          {name === brokerName.value ? `${name} (this broker)` : name}
        </option>
      ))}
    </select>
  );
}

/** useBrokerNames returns the opened broker, and the others as soon as they are known. */
export function useBrokerNames(): string[] {
  const map = useQuery("network", hasPeers.value ? {} : null, 60_000, "").data;
  const brokers = map?.brokers.filter(({ kind }) => kind === "hopwire") ?? [];
  return [brokerName.value, ...brokers.map(({ name }) => name)];
}

/** ViewSelect stands beside the title of each page that can show all brokers. */
export function ViewSelect() {
  const names = useBrokerNames();
  if (!hasPeers.value && !view.value) return null;
  const value = view.value || brokerName.value;
  return (
    <BrokerSelect label="Brokers shown" value={value} names={names} withAll onChange={choose} />
  );
}

/** Gaps lists why a result is partial. */
export function Gaps({ of }: { of: string[] }) {
  return (
    <>
      {of.map((gap) => (
        <p key={gap}>
          <Name text={gap} />
        </p>
      ))}
    </>
  );
}

/** Incomplete names the brokers that a result lacks. */
export function Incomplete({ of }: { of: Coverage | undefined }) {
  if (of?.linked && !isPartial(of)) {
    return (
      <p class="elsewhere" role="status">
        <Name text={`This is your own cluster. It is linked with ${listOfNames(of.linked)}.`} />
      </p>
    );
  }
  if (!of || !isPartial(of)) return null;
  return (
    <Notice tone="warn">
      <strong>This is incomplete.</strong>
      <Gaps of={gapsOf(of)} />
    </Notice>
  );
}

/** atLeast begins a total that lacks the part of some brokers. */
export const atLeast = (of: Coverage | undefined) => (isPartial(of) ? "at least " : "");

const shownBroker = () => view.value || brokerName.value;

interface Remainder {
  /** amounts has a number for each broker that has answered. */
  amounts: [broker: string, n: number][];
  unanswered: Unanswered[];
  noun: string;
}

function RemainderNote({ amounts, unanswered, noun }: Remainder) {
  const others = amounts.filter(([broker, n]) => broker !== shownBroker() && n > 0);
  const silent = unanswered.map(({ broker }) => broker).filter((name) => name !== shownBroker());
  if (others.length + silent.length === 0) return null;
  const total = others.reduce((sum, [, n]) => sum + n, 0);
  const lines = [
    total > 0 &&
      `Elsewhere: ${plural(total, noun)} on ${listOfNames(others.map(([name]) => name))}.`,
    silent.length > 0 && `No answer from ${listOfNames(silent)}.`,
  ];
  return <OnlyOneBroker>{lines.filter(Boolean).join(" ")}</OnlyOneBroker>;
}

/** OnlyOneBroker marks a view of one broker of a network. Its text says what is left out. */
export function OnlyOneBroker({ children }: { children: string }) {
  if (!hasPeers.value || showsAll.value) return null;
  return (
    <p class="elsewhere" role="status">
      <Name text={`This is only ${shownBroker()}. ${children}`} />{" "}
      <button type="button" onClick={() => choose(allBrokers)}>
        Show all brokers
      </button>
    </p>
  );
}

/** Elsewhere tells a list of one broker how many of its items the other brokers have. */
export function Elsewhere({ noun, count }: { noun: string; count: (of: MapReport) => number }) {
  const needed = hasPeers.value && !showsAll.value;
  const map = useQuery("network", needed ? {} : null, seldom, "").data;
  if (!needed || !map) return null;
  const amounts = map.brokers.map(({ name, report }): [string, number] => [
    name,
    report ? count(report) : 0,
  ]);
  return <RemainderNote amounts={amounts} unanswered={map.unanswered} noun={noun} />;
}

/** MessagesElsewhere is Elsewhere for the messages of one queue. */
export function MessagesElsewhere({ queue }: { queue: string }) {
  const needed = hasPeers.value && !showsAll.value;
  const location = useQuery("locate", needed ? { destination: queue } : null, seldom, "").data;
  if (!needed || !location) return null;
  const amounts = location.brokers.map(({ broker, size }): [string, number] => [broker, size]);
  return <RemainderNote amounts={amounts} unanswered={location.unanswered} noun="message" />;
}

/** withBroker adds the broker after the first column, if a list is that of all brokers. */
export function withBroker<Row>(
  columns: Column<Placed<Row>>[],
  all = showsAll.value,
): Column<Placed<Row>>[] {
  if (!all) return columns;
  const broker: Column<Placed<Row>> = {
    label: "Broker",
    kind: "time",
    cell: (row) => <Name text={row.broker ?? ""} />,
  };
  return columns.toSpliced(1, 0, broker);
}
