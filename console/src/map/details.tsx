// The panels beside the map for a selected queue, broker or link.

import { ConnectorSwitch } from "../actions/connectors";
import { brokerName, hasPeers } from "../api/live";
import type { Result } from "../api/query";
import type { Location, MapBridge, MapBroker, Whereabouts } from "../api/schema";
import {
  compact,
  count,
  duration,
  isTopic,
  physicalName,
  plural,
  rate,
  sentence,
  words,
} from "../format";
import { destinationHref, href, param } from "../route";
import { Badge, Empty, Facts, Loaded, Name, Notice } from "../ui/basics";
import { FindingList } from "../ui/finding";
import { AllCauses, Cause, hasObstacle, MainCause } from "../ui/reasons";
import { SearchField } from "../ui/table";
import { allBrokers } from "../view";
import { faceOf } from "./broker";
import { ConsoleLink } from "./consoles";
import { type Graph, inTrouble, isUp, kindText, lanesOf, type Link } from "./graph";
import { type Shown, titleOf } from "./groups";
import { laneRow, Panel, queueRow, Row, Section } from "./panel";

const maxConsumers = 5;
const maxBrokers = 30;
/** In a longer list of lanes, those in trouble come first. */
const manyLanes = 12;

const needsReading = ({ explanation }: Whereabouts) => !!explanation && hasObstacle(explanation);

function BrokerShare({ here, location }: { here: Whereabouts; location: Location }) {
  const unlisted = here.consumerCount - Math.min(here.consumers.length, maxConsumers);
  return (
    <section class="share" aria-label={here.broker}>
      <header>
        <h3>
          <Name text={here.broker} />
        </h3>
        {here.size > 0 && (
          <Badge tone={needsReading(here) ? "warn" : "plain"}>{plural(here.size, "message")}</Badge>
        )}
        {here.consumerCount > 0 && (
          <Badge tone="good">{plural(here.consumerCount, "consumer")}</Badge>
        )}
        {here.producers > 0 && <Badge>{plural(here.producers, "producer")}</Badge>}
      </header>
      {here.explanation && needsReading(here) && (
        <AllCauses of={here.explanation} folded={!!location.cause} />
      )}
      {here.consumers.slice(0, maxConsumers).map(({ id, clientId, address, selector }) => (
        <p key={id} class="muted">
          <Name text={`${clientId} at ${address}`} /> {selector && <Name mono text={selector} />}
        </p>
      ))}
      {here.consumers.length > 0 && unlisted > 0 && <p class="muted">and {count(unlisted)} more</p>}
      {here.sizeUnknown && <p class="muted">This broker does not report its messages.</p>}
      {here.broker === brokerName.value && (
        <a class="button" href={destinationHref(location.destination, here.broker)}>
          Open on this broker
        </a>
      )}
      {here.broker !== brokerName.value && !here.sizeUnknown && (
        <ConsoleLink
          broker={here.broker}
          page={isTopic(location.destination) ? "topic" : "queue"}
          params={{ name: location.destination }}
          label={`Open on ${here.broker}`}
        />
      )}
    </section>
  );
}

function Shares({ location }: { location: Location }) {
  const { destination, unanswered, cause } = location;
  const involved = location.brokers
    .filter(
      (here) =>
        here.size + here.consumerCount + here.producers > 0 ||
        needsReading(here) ||
        here.broker === brokerName.value,
    )
    .toSorted((x, y) => Number(needsReading(y)) - Number(needsReading(x)));
  return (
    <>
      {cause && <MainCause cause={cause} destination={destination} />}
      {hasPeers.value && involved.length > 0 && (
        <a class="button" href={destinationHref(destination, allBrokers)}>
          Open for all brokers
        </a>
      )}
      {involved.slice(0, maxBrokers).map((here) => (
        <BrokerShare key={here.broker} here={here} location={location} />
      ))}
      {involved.length > maxBrokers && (
        <p class="muted">and {plural(involved.length - maxBrokers, "more broker")}</p>
      )}
      {involved.length === 0 && (
        <Empty icon="search" title="No messages and no clients">
          None of the brokers that answered is using this name. Names are case-sensitive.
        </Empty>
      )}
      {unanswered.slice(0, maxConsumers).map(({ broker, why }) => (
        <p key={broker} class="muted">
          <Name text={`No answer from ${broker}: ${why}`} />
        </p>
      ))}
      {unanswered.length > maxConsumers && (
        <p class="muted">
          and no answer from {plural(unanswered.length - maxConsumers, "more broker")}
        </p>
      )}
    </>
  );
}

export function QueuePanel({ name, result }: { name: string; result: Result<Location> }) {
  return (
    <Panel kind={`${isTopic(name) ? "Topic" : "Queue"} in the network`} title={physicalName(name)}>
      <Loaded result={result}>{(location) => <Shares location={location} />}</Loaded>
    </Panel>
  );
}

const unreported: Record<string, string> = {
  activemq: "ActiveMQ shares no figures over a bridge. The map has only its bridges to Hopwire.",
  hopwire: "This broker has not answered, so the map may lack some of its bridges.",
  unknown: "No broker has answered at this address yet.",
};

export function brokerRow(broker: Shown) {
  const { name, condition, report } = broker;
  return (
    <Row
      key={name}
      to={href("", { broker: name })}
      tone={(condition ?? faceOf(broker)).tone}
      title={name}
      note={condition?.text ?? kindText(broker)}
      figure={condition && report?.counts.messages ? compact(report.counts.messages) : ""}
    />
  );
}

export function GroupPanel({ group }: { group: Shown }) {
  const search = param("search").trim().toLowerCase();
  const found = group.members?.filter(({ name }) => name.toLowerCase().includes(search)) ?? [];
  return (
    <Panel kind="Group of brokers" title={titleOf(group)}>
      <SearchField label="Find a broker in this group" />
      <Section title="Brokers" rows={found.map(brokerRow)} />
      {found.length === 0 && <Empty icon="search" title="No broker of this group matches" />}
    </Panel>
  );
}

export function BrokerPanel({ broker, graph }: { broker: MapBroker; graph: Graph }) {
  const { name, report } = broker;
  const lanes = graph.links.flatMap((link) => ([link.a, link.b].includes(name) ? link.lanes : []));
  if (lanes.length > manyLanes) lanes.sort((x, y) => Number(inTrouble(y)) - Number(inTrouble(x)));
  const why = graph.unanswered.get(name);
  return (
    <Panel kind={`${kindText(broker)} ${report?.version ?? ""}`} title={name}>
      {report ? (
        <Facts
          of={{
            Messages: count(report.counts.messages),
            Queues: count(report.counts.queues),
            Connections: count(report.connections),
            Consumers: count(report.counts.consumers),
            Enqueued: count(report.totals.enqueued),
            Dequeued: count(report.totals.dequeued),
          }}
        />
      ) : (
        <Notice tone="plain">
          {unreported[broker.kind]} {why && <Name text={sentence(why)} />}
        </Notice>
      )}
      {broker.local && (
        <a class="button" href={href("broker")}>
          All details
        </a>
      )}
      {!broker.local && report && (
        <a class="button" href={href("queues", { at: name })}>
          Show its queues
        </a>
      )}
      {!broker.local && report && (
        <ConsoleLink broker={name} page="broker" label="Open its console" />
      )}
      {!!report?.attention?.findings.length && <FindingList of={report.attention} onMap />}
      <Section title="Bridges" rows={lanes.map(laneRow)} />
      <Section
        title="Busiest queues"
        rows={report?.busiest.map((queue) => queueRow({ ...queue, broker: name })) ?? []}
      />
    </Panel>
  );
}

function BridgeDetails({ bridge }: { bridge: MapBridge }) {
  const { connector, from, state } = bridge;
  return (
    <section class="share">
      <header>
        <h3>
          <Name text={connector ? `${connector} on ${from}` : `Connector on ${from}`} />
        </h3>
        <Badge tone={isUp(bridge) ? "good" : "bad"}>{words(state)}</Badge>
        <Badge>{bridge.duplex ? "duplex" : "one-way"}</Badge>
      </header>
      {bridge.error && !isUp(bridge) && (
        <Notice tone="warn">
          <Name text={sentence(bridge.error)} />
        </Notice>
      )}
      {lanesOf(bridge).map(({ flow, ...lane }, i) => (
        <div key={lane.from} class="direction">
          <h4>
            <Name text={`${lane.from} → ${lane.to}`} />
          </h4>
          <Facts
            of={{
              Rate: rate(flow.perSecond),
              Backlog: count(flow.backlog),
              Lag: duration(flow.lagMs),
              Forwarded: count(i ? bridge.returned : bridge.forwarded),
            }}
          />
          {flow.blocked && (
            <Cause code={flow.blocked}>
              {flow.blockedText && <Name text={sentence(flow.blockedText)} />}
            </Cause>
          )}
        </div>
      ))}
      {connector && from === brokerName.value && <ConnectorSwitch name={connector} state={state} />}
    </section>
  );
}

export function LinkPanel({ link }: { link: Link }) {
  return (
    <Panel kind={link.bridges.length > 1 ? "Bridges" : "Bridge"} title={`${link.a} and ${link.b}`}>
      {link.bridges.map((bridge, i) => (
        <BridgeDetails key={i} bridge={bridge} />
      ))}
    </Panel>
  );
}
