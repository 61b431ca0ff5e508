// The charts of a whole cluster. The browser adds up the histories of its brokers.

import { useEffect, useState } from "preact/hooks";
import { get } from "../api/client";
import { listOfNames } from "../api/coverage";
import { visible } from "../api/live";
import type { History, MapBroker, Sample } from "../api/schema";
import { compact, rate } from "../format";
import { loading, Name } from "../ui/basics";
import { Chart, type Series } from "../ui/chart";
import { chosenRangeMs, Incidents, RangeChoice } from "../ui/history";
import { remote } from "../view";

const maxSamples = 180;
const everyMs = 5000;

/** sampleAt returns the sample whose step is nearest to a time, unless the history has a gap there. */
const sampleAt = ({ samples, stepMs }: History, timeMs: number) =>
  samples.find((sample) => Math.abs(sample.timeMs - timeMs) <= stepMs / 2) ??
  samples.findLast((sample) => Math.abs(sample.timeMs - timeMs) <= 2 * stepMs);

/** sumOf adds up histories at the times of the longest one. */
function sumOf(all: History[]): History | undefined {
  // The history of a broker that has stopped answering ends early.
  const end = (history: History) => history.samples.at(-1)?.timeMs ?? 0;
  const latest = Math.max(...all.map(end));
  const [longest] = all
    .filter((history) => latest - end(history) <= 2 * history.stepMs + everyMs)
    .toSorted((x, y) => x.fromMs - y.fromMs);
  if (!longest) return undefined;
  const samples = longest.samples.map((sample): Sample => {
    const parts = all.flatMap((history) => sampleAt(history, sample.timeMs) ?? []);
    const total = (of: (part: Sample) => number) => parts.reduce((sum, part) => sum + of(part), 0);
    // A forwarded message leaves one broker and arrives on the next, but stays in the cluster.
    const forwardedPerSecond = total((part) => part.forwardedPerSecond);
    return {
      ...sample,
      messages: total((part) => part.messages),
      inFlight: total((part) => part.inFlight),
      inPerSecond: Math.max(0, total((part) => part.inPerSecond) - forwardedPerSecond),
      outPerSecond: Math.max(0, total((part) => part.outPerSecond) - forwardedPerSecond),
      forwardedPerSecond,
    };
  });
  return { ...longest, samples, incidents: [] };
}

export type Histories = Map<string, History>;

/** useHistories asks each broker for its history, and keeps the last one of a broker that fails. */
export function useHistories(brokers: MapBroker[]): Histories | undefined {
  const [histories, setHistories] = useState<Histories>();
  const rangeMs = chosenRangeMs();
  const names = JSON.stringify(brokers.flatMap(({ name, asked }) => (asked ? [name] : [])));
  const active = visible.value && brokers.length > 0;
  useEffect(() => {
    if (!active) return undefined;
    const stopped = new AbortController();
    let timer: number | undefined;
    async function poll() {
      const asked: string[] = JSON.parse(names);
      const answers = await Promise.allSettled(
        asked.map(async (name): Promise<[string, History]> => [
          name,
          await get("history", { rangeMs, maxSamples }, stopped.signal, remote(name)),
        ]),
      );
      if (stopped.signal.aborted) return;
      const fresh = answers.flatMap((x) => (x.status === "fulfilled" ? [x.value] : []));
      setHistories((old) => new Map([...(old ?? []), ...fresh]));
      timer = window.setTimeout(poll, everyMs);
    }
    void poll();
    return () => {
      stopped.abort();
      clearTimeout(timer);
    };
  }, [names, rangeMs, active]);
  return histories;
}

const backlog: Series[] = [
  { label: "Messages", value: (s) => s.messages },
  { label: "In flight", value: (s) => s.inFlight },
];
const rates: Series[] = [
  { label: "In", value: (s) => s.inPerSecond },
  { label: "Out", value: (s) => s.outPerSecond },
  { label: "Between brokers", value: (s) => s.forwardedPerSecond },
];
const units = { number: { format: compact }, rate: { format: rate } };

export function ClusterHistory(props: { brokers: MapBroker[]; histories?: Histories }) {
  const { brokers, histories } = props;
  if (!histories) return loading;
  const sum = sumOf([...histories.values()]);
  const missing = brokers.flatMap(({ name, asked }) =>
    asked && histories.has(name) ? [] : [name],
  );
  const incidents = [...histories]
    .flatMap(([broker, history]) => history.incidents.map((x) => ({ ...x, broker })))
    .toSorted((x, y) => x.timeMs - y.timeMs);
  return (
    <>
      <header class="history-header">
        <div>
          <h2>History</h2>
          {missing.length > 0 && (
            <small class="muted">
              <Name text={`The totals lack the current figures of ${listOfNames(missing)}.`} />
            </small>
          )}
        </div>
        <RangeChoice />
      </header>
      {sum && (
        <div class="charts">
          <Chart title="Total backlog" history={sum} unit={units.number} series={backlog} />
          <Chart title="Total rates" history={sum} unit={units.rate} series={rates} />
        </div>
      )}
      <Incidents incidents={incidents} />
    </>
  );
}
