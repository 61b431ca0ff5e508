// The page of one queue or topic.

import { useState } from "preact/hooks";
import { DestinationActions } from "../actions/destinations";
import type { Coverage } from "../api/coverage";
import { type Destination, useDestination } from "../api/lists";
import { brokerName, hasBridges } from "../api/live";
import { usesOf } from "../api/permissions";
import { AskedBroker, useAskedBroker } from "../api/query";
import { bytes, compact, count, isTopic, physicalName, plural, rate } from "../format";
import { href, param, setParams } from "../route";
import { Card, Empty, Loaded, loading, PageHeader, Stat } from "../ui/basics";
import { HistoryOf } from "../ui/history";
import { oldest } from "../ui/load";
import { BriefDiagnosis, Diagnosis, type Findings, ReasonCounts, useFindings } from "../ui/reasons";
import { Choice } from "../ui/table";
import { BrokerSelect, Incomplete, MessagesElsewhere, ViewSelect } from "../ui/view";
import { remote } from "../view";
import { Browser } from "./browser";
import { Consumers, Producers } from "./clients";
import { TopicMessages } from "./contents";
import { largestFirst, PartlyPaused, PartsTab } from "./parts";
import { SettingsTab } from "./settings";

function Figures({ of: d }: { of: Destination }) {
  const age = oldest(d);
  const memoryPercent =
    d.memoryLimitBytes && Math.floor((100 * d.memoryBytes) / d.memoryLimitBytes);
  const topic = isTopic(d.name);
  const others = topic
    ? plural(d.durables, "durable subscriber")
    : `${count(d.inFlight)} in flight`;
  // The sum of all brokers counts a forwarded message on each broker that it passes.
  const hops = d.parts && d.received > 0 ? ", with hops" : "";
  const origin = d.scheduled
    ? `${count(d.scheduled)} scheduled`
    : `${compact(d.received)} from peers`;
  return (
    <dl class="card stats">
      <Stat label={topic ? "Backlog" : "Messages"} value={count(d.backlog)}>
        {age ? `oldest ${age}` : others}
      </Stat>
      <Stat label={`In${hops}`} value={rate(d.inPerSecond)}>
        {compact(d.enqueued)} enqueued{!!(d.scheduled || d.received) && `, ${origin}`}
      </Stat>
      <Stat label={`Out${hops}`} value={rate(d.outPerSecond)}>
        {compact(d.dequeued)} dequeued{d.expired > 0 && `, ${compact(d.expired)} expired`}
      </Stat>
      <Stat label="Consumers" value={count(d.consumers)}>
        {d.parts
          ? `on ${plural(d.parts.filter(({ consumers }) => consumers > 0).length, "broker")}`
          : `and ${plural(d.networkConsumers, "bridge")}`}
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
      {d.networkConsumers > 0 && !d.parts && (
        <p class="footnote">
          Consumers on other brokers are on the{" "}
          <a href={href("", { queue: d.name })}>network map</a>.
        </p>
      )}
    </Card>
  );
}

function ReasonsTab({ findings }: { findings: Findings }) {
  const counts = findings.here?.destination.reasons;
  if (!counts) return loading;
  return (
    <>
      <Diagnosis of={findings} />
      <Card title="Refused and discarded">
        {counts.length > 0 ? (
          <ReasonCounts counts={counts} />
        ) : (
          <Empty icon="check" title="Nothing was refused or discarded" />
        )}
      </Card>
    </>
  );
}

const peersOf = ({ here }: Findings) =>
  here?.departures.flatMap(({ how, to }) => (how === "forwarded" && to ? [to] : []));

/** These tabs describe a single broker, even if the page shows all brokers. */
const isOfOneBroker = (tab: string, d: Destination) =>
  ["reasons", "history", "settings"].includes(tab) || (tab === "messages" && isTopic(d.name));

/** useFocus returns the broker of such tabs. At first it is the one with the most messages. */
function useFocus({ parts }: Destination): string {
  const asked = useAskedBroker();
  const [first] = useState(() => {
    const ranked = largestFirst(parts ?? []);
    const own = ranked.find(({ broker }) => broker === brokerName.value);
    return (own && own.backlog === ranked[0]?.backlog ? own : ranked[0])?.broker;
  });
  return parts ? remote(param("of") || first) : asked;
}

const notReadable = (
  <Card>
    <Empty icon="queue" title="You may not read these messages">
      That needs a login whose groups have the permission read. The tab Settings lists those groups.
    </Empty>
  </Card>
);

/** Tabs keeps everything but the main reason for waiting away from above the messages. */
function Tabs({ of: d, coverage }: { of: Destination; coverage: Coverage }) {
  const focus = useFocus(d);
  const { read } = usesOf(d);
  const findings = useFindings(d.name, focus, !!d.parts && !!d.attention);
  const tabs: [string, string][] = [
    ["messages", "Messages"],
    ["consumers", "Consumers"],
    ["producers", "Producers"],
    ["reasons", "Reasons"],
    ["history", "History"],
    ["settings", "Settings"],
  ];
  if (d.parts) tabs.splice(1, 0, ["brokers", "Brokers"]);
  const [tab] = tabs.find(([value]) => value === param("tab")) ?? ["messages"];
  return (
    <>
      {tab !== "reasons" && !d.partlyPaused && (
        <BriefDiagnosis of={findings} onMore={() => setParams({ tab: "reasons" })} />
      )}
      <div class="tabs">
        <Choice label="Details" name="tab" options={tabs} />
        {d.parts && isOfOneBroker(tab, d) && (
          <span class="inline muted">
            This tab shows only
            <BrokerSelect
              label="Broker of this tab"
              value={focus || brokerName.value}
              names={d.parts.map(({ broker }) => broker)}
              onChange={(of) => setParams({ of })}
            />
          </span>
        )}
      </div>
      {tab === "messages" && !read && notReadable}
      {tab === "messages" && read && !isTopic(d.name) && (
        <Card>
          <Browser of={d} coverage={coverage} />
        </Card>
      )}
      {tab === "brokers" && <PartsTab of={d} />}
      {tab === "consumers" && <ConsumersTab of={d} />}
      {tab === "producers" && (
        <Card>
          <Producers of={{ destination: d.name }} />
        </Card>
      )}
      <AskedBroker.Provider key={focus} value={focus}>
        {tab === "messages" && read && isTopic(d.name) && <TopicMessages topic={d.name} />}
        {tab === "reasons" && <ReasonsTab findings={findings} />}
        {tab === "history" && <HistoryOf destination={d.name} peers={peersOf(findings)} />}
        {tab === "settings" && <SettingsTab name={d.name} />}
      </AskedBroker.Provider>
    </>
  );
}

const notFound = (
  <Card>
    <Empty icon="search" title="None of the brokers that answered has this destination" />
  </Card>
);

export function DestinationPage() {
  const name = param("name");
  const result = useDestination(name);
  const destination = result.data?.destination;
  const list = isTopic(name) ? "Topics" : "Queues";
  return (
    <>
      <PageHeader
        title={physicalName(name)}
        beside={<ViewSelect />}
        parent={{ label: list, href: href(list.toLowerCase()) }}
        about={hasBridges.value && <a href={href("", { queue: name })}>Show on the network map</a>}
      >
        {destination && (
          <DestinationActions destination={destination} coverage={result.data ?? {}} />
        )}
      </PageHeader>
      <Incomplete of={result.data} />
      {!isTopic(name) && <MessagesElsewhere queue={name} />}
      <Loaded result={result}>
        {(coverage) =>
          destination ? (
            <>
              <PartlyPaused of={destination} />
              <Figures of={destination} />
              <Tabs of={destination} coverage={coverage} />
            </>
          ) : (
            notFound
          )
        }
      </Loaded>
      {/* A destination that has been deleted still has its history. */}
      {result.error?.status === 404 && <HistoryOf destination={name} />}
    </>
  );
}
