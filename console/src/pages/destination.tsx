// The page of one queue or topic.

import { DestinationActions } from "../actions/destinations";
import { hasBridges } from "../api/live";
import { useQuery } from "../api/query";
import type { DestinationDetail as Destination } from "../api/schema";
import { bytes, compact, count, isTopic, physicalName, plural, rate } from "../format";
import { href, param, setParams } from "../route";
import { Card, Empty, Loaded, PageHeader, Stat } from "../ui/basics";
import { HistoryOf } from "../ui/history";
import { oldest } from "../ui/load";
import { BriefDiagnosis, Diagnosis, type Findings, ReasonCounts, useFindings } from "../ui/reasons";
import { Choice } from "../ui/table";
import { Browser } from "./browser";
import { Consumers, Producers } from "./clients";
import { TopicMessages } from "./contents";
import { SettingsTab } from "./settings";

function Figures({ of: d }: { of: Destination }) {
  const age = oldest(d);
  const memoryPercent =
    d.memoryLimitBytes && Math.floor((100 * d.memoryBytes) / d.memoryLimitBytes);
  const topic = isTopic(d.name);
  const others = topic
    ? plural(d.durables, "durable subscriber")
    : `${count(d.inFlight)} in flight`;
  const origin = d.scheduled
    ? `${count(d.scheduled)} scheduled`
    : `${compact(d.received)} from peers`;
  return (
    <dl class="card stats">
      <Stat label={topic ? "Backlog" : "Messages"} value={count(d.backlog)}>
        {age ? `oldest ${age}` : others}
      </Stat>
      <Stat label="In" value={rate(d.inPerSecond)}>
        {compact(d.enqueued)} enqueued{!!(d.scheduled || d.received) && `, ${origin}`}
      </Stat>
      <Stat label="Out" value={rate(d.outPerSecond)}>
        {compact(d.dequeued)} dequeued{d.expired > 0 && `, ${compact(d.expired)} expired`}
      </Stat>
      <Stat label="Consumers" value={count(d.consumers)}>
        and {plural(d.networkConsumers, "bridge")}
      </Stat>
      <Stat label="Producers" value={count(d.producers)} tone={d.parkedSends ? "warn" : undefined}>
        {plural(d.parkedSends, "blocked send")}
      </Stat>
      <Stat label="Stored" value={bytes(d.storedBytes)}>
        {bytes(d.memoryBytes)} in memory{memoryPercent > 0 && `, ${memoryPercent}% of its limit`}
      </Stat>
    </dl>
  );
}

function ConsumersTab({ of: d }: { of: Destination }) {
  return (
    <Card>
      <Consumers of={{ destination: d.name }} />
      {d.networkConsumers > 0 && (
        <p class="footnote">
          Consumers on other brokers are on the{" "}
          <a href={href("", { queue: d.name })}>network map</a>.
        </p>
      )}
    </Card>
  );
}

function ReasonsTab({ of: d, findings }: { of: Destination; findings: Findings }) {
  return (
    <>
      <Diagnosis of={findings} />
      <Card title="Refused and discarded">
        {d.reasons.length > 0 ? (
          <ReasonCounts counts={d.reasons} />
        ) : (
          <Empty icon="check" title="Nothing was refused or discarded" />
        )}
      </Card>
    </>
  );
}

const peersOf = ({ here }: Findings) =>
  here?.departures.flatMap(({ how, to }) => (how === "forwarded" && to ? [to] : []));

/** Tabs keeps everything but the main reason for waiting away from above the messages. */
function Tabs({ of: d }: { of: Destination }) {
  const findings = useFindings(d.name);
  const tabs: [string, string][] = [
    ["messages", "Messages"],
    ["consumers", "Consumers"],
    ["producers", "Producers"],
    ["reasons", "Reasons"],
    ["history", "History"],
    ["settings", "Settings"],
  ];
  const tab = param("tab") || tabs[0]?.[0];
  return (
    <>
      {tab !== "reasons" && (
        <BriefDiagnosis of={findings} onMore={() => setParams({ tab: "reasons" })} />
      )}
      <div class="tabs">
        <Choice label="Details" name="tab" options={tabs} />
      </div>
      {tab === "messages" && isTopic(d.name) && <TopicMessages topic={d.name} />}
      {tab === "messages" && !isTopic(d.name) && (
        <Card>
          <Browser queue={d.name} />
        </Card>
      )}
      {tab === "consumers" && <ConsumersTab of={d} />}
      {tab === "producers" && (
        <Card>
          <Producers of={{ destination: d.name }} />
        </Card>
      )}
      {tab === "reasons" && <ReasonsTab of={d} findings={findings} />}
      {tab === "history" && <HistoryOf destination={d.name} peers={peersOf(findings)} />}
      {tab === "settings" && <SettingsTab name={d.name} />}
    </>
  );
}

export function DestinationPage() {
  const name = param("name");
  const result = useQuery("destination", { name }, 1000);
  const list = isTopic(name) ? "Topics" : "Queues";
  return (
    <>
      <PageHeader
        title={physicalName(name)}
        parent={{ label: list, href: href(list.toLowerCase()) }}
        about={hasBridges.value && <a href={href("", { queue: name })}>Show on the network map</a>}
      >
        {result.data && <DestinationActions destination={result.data} />}
      </PageHeader>
      <Loaded result={result}>
        {(destination) => (
          <>
            <Figures of={destination} />
            <Tabs of={destination} />
          </>
        )}
      </Loaded>
      {/* A destination that has been deleted still has its history. */}
      {result.error?.status === 404 && <HistoryOf destination={name} />}
    </>
  );
}
