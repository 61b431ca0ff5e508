// The frame around the pages: navigation, the state of the connection, and the routes.

import type { ComponentType } from "preact";
import { useEffect, useErrorBoundary, useRef, useState } from "preact/hooks";
import { permissionChanges, usePermissionCheck } from "./api/access";
import { loginRefused } from "./api/client";
import { hasBridges, leave, logIn, mayChange, outage, overview, session } from "./api/live";
import { AskedBroker, useQuery } from "./api/query";
import type { Health, Overview } from "./api/schema";
import { clock, compact, sentence } from "./format";
import { WrongBroker } from "./map/consoles";
import { BridgePage, BridgesPage } from "./pages/bridges";
import { BrokerPage } from "./pages/broker";
import { ConnectionPage, ConnectionsPage } from "./pages/clients";
import { JobPage, SubscriptionPage } from "./pages/contents";
import { DeadLettersPage } from "./pages/deadletters";
import { DestinationPage } from "./pages/destination";
import { QueuesPage, TopicsPage } from "./pages/destinations";
import { DurablesPage } from "./pages/durables";
import { EventsPage } from "./pages/events";
import { JobsPage } from "./pages/jobs";
import { SlavePage } from "./pages/members";
import { MessagePage } from "./pages/message";
import { NetworkPage } from "./pages/network";
import { OverviewPage } from "./pages/overview";
import { ReasonsPage } from "./pages/reasons";
import { TracePage } from "./pages/trace";
import { TransactionsPage } from "./pages/transactions";
import { UsersPage } from "./pages/users";
import { href, param, route } from "./route";
import { theme, toggleTheme } from "./theme";
import { Badge, Button, Empty, loading, Name, Notice } from "./ui/basics";
import { Overlays } from "./ui/dialog";
import { worstOf } from "./ui/findings";
import { Icon, type IconName } from "./ui/icon";
import { allBrokers, chosenView, remote, view } from "./view";

interface Section {
  label: string;
  icon: IconName;
  /** pages maps routes to their pages. The navigation leads to the first. */
  pages: Record<string, ComponentType>;
  count?: (of: Overview) => number;
  /** forAdministrators hides the section from a read-only user. The broker refuses such a user. */
  forAdministrators?: boolean;
}

/** FirstPage has the map only if there is more to draw than one broker. */
const FirstPage = () => (hasBridges.value || param("queue") ? <NetworkPage /> : <OverviewPage />);

const sections: Section[] = [
  {
    get label() {
      return hasBridges.value ? "Network" : "Overview";
    },
    icon: "network",
    pages: { "": FirstPage },
  },
  {
    label: "Queues",
    icon: "queue",
    pages: { queues: QueuesPage, queue: DestinationPage, message: MessagePage },
    count: (of) => of.counts.queues,
  },
  { label: "Dead letters", icon: "undo", pages: { "dead-letters": DeadLettersPage } },
  {
    label: "Topics",
    icon: "topic",
    pages: { topics: TopicsPage, topic: DestinationPage },
    count: (of) => of.counts.topics,
  },
  {
    label: "Connections",
    icon: "plug",
    pages: { connections: ConnectionsPage, connection: ConnectionPage },
    count: (of) => of.status.connections,
  },
  {
    label: "Subscribers",
    icon: "bookmark",
    pages: { durables: DurablesPage, subscription: SubscriptionPage },
    count: (of) => of.counts.durables,
  },
  {
    label: "Scheduled",
    icon: "clock",
    pages: { jobs: JobsPage, job: JobPage },
    count: (of) => of.counts.scheduled,
  },
  {
    label: "Transactions",
    icon: "swap",
    pages: { transactions: TransactionsPage },
    count: (of) => of.status.transactions.length,
  },
  {
    label: "Bridges",
    icon: "link",
    pages: { bridges: BridgesPage, bridge: BridgePage },
    count: (of) => of.status.bridges.length,
  },
  { label: "Trace", icon: "trace", pages: { trace: TracePage } },
  { label: "Events", icon: "pulse", pages: { events: EventsPage } },
  { label: "Broker", icon: "server", pages: { broker: BrokerPage } },
  { label: "Users", icon: "user", pages: { users: UsersPage }, forAdministrators: true },
  { label: "Reason codes", icon: "help", pages: { reasons: ReasonsPage } },
];

/** These pages show the brokers of the view. */
const pagesOfView = new Set([
  "queues",
  "queue",
  "dead-letters",
  "topics",
  "topic",
  "connections",
  "durables",
  "jobs",
  "trace",
]);
/** These pages show one broker, which their link names. All others show the opened broker. */
const pagesOfAnyBroker = new Set([
  "message",
  "connection",
  "subscription",
  "job",
  "users",
  "bridge",
]);

/** shownBrokers returns allBrokers, another broker's name, or "". */
function shownBrokers(): string {
  if (pagesOfView.has(route.value.page)) return view.value;
  return pagesOfAnyBroker.has(route.value.page) ? remote(param("at")) : "";
}

const isCurrent = (section: Section) => Object.hasOwn(section.pages, route.value.page);

function SectionLink({ section }: { section: Section }) {
  if (section.forAdministrators && !mayChange.value) return null;
  const first = Object.keys(section.pages)[0] ?? "";
  // The overview counts only what this broker has, which would contradict a list of others.
  const isOwn = !pagesOfView.has(first) || !chosenView.value;
  const n = isOwn && overview.value && section.count?.(overview.value);
  return (
    <a href={href(first)} aria-current={isCurrent(section) ? "page" : undefined}>
      <Icon name={section.icon} />
      {section.label}
      {!!n && <small aria-hidden="true">{compact(n)}</small>}
    </a>
  );
}

const isCalm = (health: Health) => health.healthy && !health.warnings?.length;

function Sidebar() {
  const [open, setOpen] = useState(false);
  const health = overview.value?.health;
  const running = health && !outage.value && !overview.value?.status.waits;
  const counts = useQuery("attention", running ? { local: true, onlyCounts: true } : null, 10_000);
  const calm = health && isCalm(health) && !worstOf(counts.data);
  const isDown = outage.value || overview.value?.status.group?.problem === "no-majority";
  const tone = isDown ? "bad" : !health ? "plain" : calm ? "good" : "warn";
  return (
    <header class={open ? "sidebar open" : "sidebar"}>
      <div class="brand">
        <img src="icon.svg" alt="" width={30} height={30} />
        <div class={tone}>
          <strong>Hopwire</strong>
          <small>
            <i class="light" />
            <Name text={overview.value?.status.broker ?? "connecting"} />
          </small>
        </div>
        <Button icon="menu" kind="quiet" label="Menu" onClick={() => setOpen(!open)} />
      </div>
      <nav aria-label="Sections" onClick={() => setOpen(false)}>
        {sections.map((section) => (
          <SectionLink key={section.label} section={section} />
        ))}
      </nav>
      <div class="foot">
        <span class="inline">
          {session.value?.login && <Name text={session.value.user} />}
          {session.value?.readOnly && (
            <Badge>{session.value.operator ? "operator" : "read-only"}</Badge>
          )}
          {session.value?.canLogIn && (
            <Button kind="quiet" onClick={logIn}>
              Log in
            </Button>
          )}
          {session.value?.singleSignOn && (
            <Button kind="quiet" onClick={leave}>
              Sign out
            </Button>
          )}
          <a href="licenses.txt">Licences</a>
        </span>
        <Button
          icon="theme"
          kind="quiet"
          label={theme.value === "dark" ? "Use the light theme" : "Use the dark theme"}
          onClick={toggleTheme}
        />
      </div>
    </header>
  );
}

function Page() {
  const [failure] = useErrorBoundary();
  const Current = sections.find(isCurrent)?.pages[route.value.page];
  if (failure) return <Notice tone="bad">This page has failed: {String(failure)}</Notice>;
  if (Current) return <Current />;
  return (
    <Empty icon="search" title="There is no such page">
      <a href={href("")}>Go to the first page</a>
    </Empty>
  );
}

function Content({ identity }: { identity: string }) {
  const current = overview.value;
  const waits = current?.status.waits;
  const group = current?.status.group;
  const shown = shownBrokers();
  const asked = shown === allBrokers ? "" : shown;
  usePermissionCheck(current && !waits ? ["", asked] : []);
  if (waits && group && !outage.value) return <SlavePage of={current} group={group} />;
  if (waits || (!current && outage.value)) {
    return (
      <Empty icon="clock" title="The broker is not ready">
        <Name text={sentence(waits || outage.value)} />
        {!loginRefused.value && " This page continues when it is."}
      </Empty>
    );
  }
  if (!current) return loading;
  return (
    <>
      {outage.value && (
        <Notice tone="bad">
          <Name text={sentence(outage.value)} /> These figures are from {clock(current.nowMs)}.
          {!loginRefused.value && " Trying again."}
        </Notice>
      )}
      <WrongBroker />
      <AskedBroker.Provider value={asked}>
        <Page key={`${identity} ${shown} ${permissionChanges.value}`} />
      </AskedBroker.Provider>
    </>
  );
}

export function App() {
  // A page keeps its state while only its search, order or selection changes.
  const identity = JSON.stringify([
    route.value.page,
    param("name"),
    param("id"),
    param("clientId"),
  ]);
  const main = useRef<HTMLElement>(null);
  const shown = useRef(identity);
  useEffect(() => {
    if (shown.current === identity) return;
    shown.current = identity;
    main.current?.focus({ preventScroll: true });
    scrollTo(0, 0);
  }, [identity]);
  return (
    <>
      <button type="button" class="button skip" onClick={() => main.current?.focus()}>
        Skip to the content
      </button>
      <Sidebar />
      <main ref={main} tabIndex={-1} class={outage.value ? "stale" : undefined}>
        <Content identity={identity} />
      </main>
      <Overlays />
    </>
  );
}
