// A list of findings. Each says what is wrong and how to fix it, and has its details on demand.

import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { Disconnect } from "../actions/connections";
import { ConnectorSwitch } from "../actions/connectors";
import { setPaused } from "../actions/destinations";
import { askToApply } from "../actions/messages";
import { queueScope } from "../actions/scope";
import { brokerName, overview } from "../api/live";
import { usesOf } from "../api/permissions";
import { useQuery } from "../api/query";
import type { Attention, Finding } from "../api/schema";
import { count, isDeadLetterQueue, plural, sentence, shortName } from "../format";
import { destinationHref, href } from "../route";
import { remote } from "../view";
import { Action, Button, Name, Notice } from "./basics";
import { toneOf } from "./findings";
import { ReasonCode } from "./reasons";

/** argument matches what follows a command's name, as far as it cannot be prose. */
const argument = String.raw` (?:(?:-b|--broker) [^\s,;]+|--?[a-z][^\s,;]*|[A-Z]{2,}\b|'[^']*'|"[^"]*"|[^\s,;]*[\w>*][:/.=]+[\w>*][^\s,;]*)`;
/** These commands always have a name as their next word, which may look like prose. */
const withName = String.raw`(?:retire|connector (?:start|stop|remove))(?: (?:-b|--broker) [^\s,;]+| --all-brokers)* [^\s,;'"-][^\s,;]*`;
const guessed = `hopwire (?:${withName}|[a-z-]+)(?:${argument})*`;

const escaped = (text: string) => text.replaceAll(/[$()*+.?[\\\]^{|}]/g, String.raw`\$&`);

/**
 * Prose shows one of the broker's texts, with its commands set off. commands has those that the
 * broker has listed, whose ends are known even if an argument looks like a word of the sentence.
 */
function Prose({ text, commands = [] }: { text: string; commands?: string[] }) {
  const longestFirst = commands.filter(Boolean).toSorted((x, y) => y.length - x.length);
  const listed = longestFirst.map((line) => `${escaped(line)}(?:${argument})*`);
  const command = new RegExp(`(${[...listed, guessed].join("|")})`);
  return (
    <>
      {text.split(command).map((part, i) => (
        <Name key={i} text={part} mono={i % 2 === 1} />
      ))}
      {!/[.?!]$/.test(text) && "."}
    </>
  );
}

/** destinationOf returns "" for a durable subscription's wildcard, which has no page. */
const destinationOf = ({ part, subject = "" }: Finding) =>
  part === "destination" && !/[*>,]/.test(subject) ? subject : "";

const linkButton = (label: string, to: string) => (
  <a class="button" href={to}>
    {label}
  </a>
);

const largest = linkButton(
  "Largest queues",
  href("queues", { sort: "storedBytes", descending: 1 }),
);
const clients = linkButton("Connections", href("connections"));
const branches = linkButton("Transactions", href("transactions"));

/** usersOfLimit leads to the list of what uses a limit up. */
const usersOfLimit: Record<string, ComponentChildren> = {
  connections: clients,
  openFiles: clients,
  consumers: clients,
  producers: clients,
  memory: largest,
  store: largest,
  temp: largest,
  scheduler: linkButton("Scheduled", href("jobs")),
  xaBranches: branches,
};

function QueueFix({ queue, fix }: { queue: string; fix: "Retry" | "Resume" }) {
  const { data } = useQuery("destination", { name: queue }, 2000, "");
  if (!data) return null;
  const run = () =>
    fix === "Retry" ? askToApply("retry", queueScope(data, "")) : setPaused(queue, false, "");
  return (
    <Action allowed={usesOf(data).manage} onClick={run}>
      {fix}
    </Action>
  );
}

/** Fix is the button for a finding of this broker, if the console has one. */
function Fix({ of: finding }: { of: Finding }) {
  const { part, subject, reason, limit } = finding;
  const queue = destinationOf(finding);
  if (queue && reason === "PAUSED") {
    return <QueueFix queue={queue} fix="Resume" />;
  }
  if (queue && isDeadLetterQueue(queue) && !limit) {
    return <QueueFix queue={queue} fix="Retry" />;
  }
  if (part === "bridge") {
    const stopped = overview.value?.status.bridges.find(
      ({ name, peer, lastPeer, state, accepted }) =>
        state === "STOPPED" && !accepted && [name, peer, lastPeer].includes(subject),
    );
    return stopped ? <ConnectorSwitch name={stopped.name} state={stopped.state} /> : null;
  }
  if (part === "broker" && reason === "IN_TRANSACTION") return branches;
  return limit && Object.hasOwn(usersOfLimit, limit) ? <>{usersOfLimit[limit]}</> : null;
}

/** A finding with one of these reasons names the consumer that holds the messages up. */
const consumerReasons = ["IN_FLIGHT", "WINDOW_FULL"];

/** ConsumerFix has the buttons for the consumer that a finding names, on any broker. */
function ConsumerFix({ of: finding }: { of: Finding }) {
  const broker = remote(finding.broker);
  const params = { destination: destinationOf(finding), limit: 1000 };
  const words = finding.text.split(/[\s,;()]+/).map((word) => word.replace(/:$/, ""));
  const holder = useQuery("consumers", params, 5000, broker).data?.items.find(
    ({ id, address }) => words.includes(id) || words.includes(address),
  );
  if (!holder?.clientId) return null;
  const { clientId } = holder;
  return (
    <span class="inline">
      {linkButton("Connection", href("connection", { clientId, at: broker }))}
      <Disconnect id={clientId} name={clientId} broker={broker} />
    </span>
  );
}

interface ListProps {
  /** onMap means that the findings are of several brokers, and that their links lead to the map. */
  onMap?: boolean;
}

/** Listed is a broker's own finding, or one that stands for the same cause on several brokers. */
type Listed = Finding & { brokers?: string[]; details?: string };

const isOfSeveral = ({ brokers = [] }: Listed) => brokers.length > 1;

function Place({ of: finding, onMap }: ListProps & { of: Listed }) {
  const { broker, brokers = [], absent, part, subject = "" } = finding;
  const queue = destinationOf(finding);
  // A broker whose bridge leaves out a destination does not tell its name either.
  const what =
    part === "destination" ? shortName(subject) || "a destination" : `${part} ${subject}`.trim();
  if (onMap) {
    const where = isOfSeveral(finding) ? plural(brokers.length, "broker") : broker;
    // A finding about a peer's store is reported by the other brokers.
    const atFault = part === "broker" ? subject || absent : undefined;
    return (
      <a href={href("", queue ? { queue } : { broker: atFault ?? broker })}>
        <Name text={atFault ?? `${what} on ${where}`} />
      </a>
    );
  }
  const name = <Name text={what} />;
  return queue ? <a href={destinationHref(queue)}>{name}</a> : <strong>{name}</strong>;
}

/**
 * useFullText returns a finding's text with the users and hosts that its broker keeps from its
 * peers. It asks that broker with the operator's login, and returns undefined until it has them.
 */
function useFullText({ abridged, broker, part, subject, reason }: Finding): string | undefined {
  const own = useQuery("attention", abridged ? { local: true } : null, 5000, broker).data;
  const alike = own?.findings.filter(
    (x) => x.part === part && x.reason === reason && (!subject || x.subject === subject),
  );
  return abridged && alike?.length ? alike.map(({ text }) => text).join("; ") : undefined;
}

function Line({ of: finding, onMap }: ListProps & { of: Listed }) {
  const [open, setOpen] = useState(false);
  const { broker, severity, limit, reason, abridged } = finding;
  const fullText = useFullText(finding);
  const text = fullText ?? finding.text;
  const isNameless = finding.part === "destination" && !finding.subject && finding.count > 0;
  const gist = finding.summary || text;
  const summary =
    isNameless && !/\d/.test(gist) ? `${plural(finding.count, "message")}: ${gist}` : gist;
  const details = finding.details || (gist === text ? "" : text);
  // A button would change only this broker.
  const isOwn = broker === brokerName.value && !isOfSeveral(finding);
  const isDead = isOwn && !limit && isDeadLetterQueue(destinationOf(finding));
  // The broker's fix for dead letters names commands, for which the queue's page has buttons.
  const fix = isDead ? "see on the queue's page why they failed, and then retry them" : finding.fix;
  return (
    <li class={`finding ${toneOf(severity)}`}>
      <i class="light" role="img" aria-label={severity} />
      <Place of={finding} onMap={onMap} />
      <p class="gist">
        <Prose text={sentence(summary)} />
        {abridged && !fullText && (
          <span class="muted">
            {" "}
            <Name text={`The console of ${broker} has the details.`} />
          </span>
        )}
      </p>
      {isOwn && <Fix of={finding} />}
      {consumerReasons.includes(reason ?? "") &&
        destinationOf(finding) &&
        !isOfSeveral(finding) && <ConsumerFix of={finding} />}
      {(details || reason) && (
        <button
          type="button"
          class="button quiet"
          aria-expanded={open}
          onClick={() => setOpen(!open)}
        >
          Details
        </button>
      )}
      <div class="cause">
        {fix && (
          <p class="fix">
            <b>To fix:</b> <Prose text={fix} commands={finding.commands} />
          </p>
        )}
        {open && (
          <p class="muted">
            {details && <Prose text={sentence(details)} />} {reason && <ReasonCode code={reason} />}
          </p>
        )}
      </div>
    </li>
  );
}

/** A list has this many lines at first. */
const firstLines = 8;

/** keysOf gives each finding a key that stays while its figures change, so that it stays open. */
function keysOf(findings: Finding[]): string[] {
  const seen = new Map<string, number>();
  return findings.map(({ broker, part, subject, reason, limit }) => {
    const key = JSON.stringify([broker, part, subject, reason, limit]);
    seen.set(key, (seen.get(key) ?? 0) + 1);
    return `${key}${seen.get(key)}`;
  });
}

interface FindingListProps extends ListProps {
  of: Attention & { findings: Listed[] };
  asCard?: boolean;
}

export function FindingList({ of, onMap, asCard = !onMap }: FindingListProps) {
  const [all, setAll] = useState(false);
  const { findings, critical, warnings, notices } = of;
  if (findings.length === 0) return <Notice tone="good">Nothing needs attention.</Notice>;
  const shown = all ? findings : findings.slice(0, firstLines);
  const keys = keysOf(shown);
  const more = critical + warnings + notices - shown.length;
  const title = critical + warnings > 0 ? "Needs attention" : "Notices";
  return (
    <section class={asCard ? "card findings" : "section findings"} aria-label="Needs attention">
      <h2>{title}</h2>
      <ul>
        {shown.map((finding, i) => (
          <Line key={keys[i]} of={finding} onMap={onMap} />
        ))}
      </ul>
      {shown.length < findings.length ? (
        <Button kind="quiet" onClick={() => setAll(true)}>
          and {count(more)} more
        </Button>
      ) : (
        more > 0 && <p class="muted">The lists have {count(more)} more.</p>
      )}
    </section>
  );
}
