// Browsing and searching the messages of a queue.

import { useEffect, useState } from "preact/hooks";
import { ExportLink, MessageActions } from "../actions/messages";
import { type Counted, countedScope, rowsScope, type Scope, searchScope } from "../actions/scope";
import type { QueryParams } from "../api/client";
import type { Coverage } from "../api/coverage";
import { everyFanOut, type Placed } from "../api/lists";
import { mayChange } from "../api/live";
import { refresh, type Result, useQuery } from "../api/query";
import type { Match, Message } from "../api/schema";
import { useSearch } from "../api/search";
import { bytes, count, dateTime, isDeadLetterQueue, printable, words } from "../format";
import { href, param, setParams } from "../route";
import { Badge, Button, Empty, Loaded, Name } from "../ui/basics";
import { describePeriod, PeriodFields, withPeriod } from "../ui/period";
import { type Column, pageOf, Pager, paging, SearchField, Table } from "../ui/table";
import { Incomplete, withBroker } from "../ui/view";
import { showsAll, view } from "../view";
import { DeadLetterGroups, SearchProgress, SearchSummary } from "./search";

const previewBytes = 160;
/** A search lists this many messages. Its actions apply to all that it has found. */
const listedMatches = 500;

type Row = Placed<Match>;

/** asMatch gives a browsed message the form of one that a search has found. */
function asMatch({ id, entry, state, arrivedMs, priority, body, broker }: Placed<Message>): Row {
  const excerpt = { before: "", text: "", after: body.text ?? "" };
  const content = { bodyType: body.type, length: body.length, ...excerpt };
  return { id, entry, state, arrivedMs, priority, broker, ...content };
}

const oneLine = (text: string) => printable(text.replace(/\s+/g, " "));

function Preview({ of: { bodyType, before, text, after } }: { of: Match }) {
  if (bodyType !== "text" && !text) return <span class="muted">{bodyType}</span>;
  return (
    <span class="preview">
      <bdi class="name mono">
        {oneLine(before)}
        {text && <mark>{oneLine(text)}</mark>}
        {oneLine(after)}
      </bdi>
    </span>
  );
}

function columnsOf(queue: string, at: string): Column<Row>[] {
  const pageOfRow = ({ id, entry, broker = at }: Row) =>
    href("message", { queue, id, entry, at: broker, from: param("at") });
  return [
    {
      label: "Message",
      kind: "main",
      cell: (row) => (
        <>
          <Preview of={row} />
          <small class="one-line">
            {row.state !== "pending" && <Badge>{words(row.state)}</Badge>}{" "}
            <a href={pageOfRow(row)}>
              <Name mono text={row.id} />
            </a>
          </small>
        </>
      ),
    },
    { label: "Arrived", kind: "time", cell: (row) => dateTime(row.arrivedMs) },
    { label: "Priority", kind: "number", cell: (row) => row.priority },
    { label: "Size", kind: "number", cell: (row) => bytes(row.length) },
  ];
}

const keyOf = (row: Row) => `${row.broker} ${row.entry} ${row.id} ${row.arrivedMs}`;

/** checkColumn keeps the ticks of the other pages. */
function checkColumn(page: Row[], ticked: Row[], set: (ticked: Row[]) => void): Column<Row> {
  const keys = new Set(ticked.map(keyOf));
  const isTicked = (row: Row) => keys.has(keyOf(row));
  const tick = (rows: Row[], on: boolean) => {
    const changed = new Set(rows.map(keyOf));
    const others = ticked.filter((row) => !changed.has(keyOf(row)));
    set(on ? [...others, ...rows] : others);
  };
  return {
    label: "Select",
    kind: "check",
    header: (
      <input
        type="checkbox"
        aria-label="Select all on this page"
        checked={page.every(isTicked)}
        onChange={(event) => tick(page, event.currentTarget.checked)}
      />
    ),
    cell: (row) => (
      <input
        type="checkbox"
        aria-label={`Select ${row.id}`}
        checked={isTicked(row)}
        onChange={() => tick([row], !isTicked(row))}
      />
    ),
  };
}

type Typed = Partial<Record<"grep" | "selector", string>>;

function Conditions({ onType }: { onType: (typed: Typed) => void }) {
  return (
    <>
      <SearchField
        label="Text in the body"
        name="grep"
        onEnter
        onType={(grep) => onType({ grep })}
      />
      {param("grep") && (
        <label class="checkbox">
          <input
            type="checkbox"
            checked={!!param("matchCase")}
            onChange={(event) => setParams({ matchCase: event.currentTarget.checked, offset: 0 })}
          />
          Match case
        </label>
      )}
      <SearchField
        label="Selector"
        name="selector"
        placeholder="Selector: region = 'EU'"
        onEnter
        onType={(selector) => onType({ selector })}
      />
      <PeriodFields />
      {param("group") && (
        <Button icon="close" onClick={() => setParams({ group: "", offset: 0 })}>
          One group
        </Button>
      )}
      <Button icon="refresh" label="Reload the messages" onClick={refresh} />
    </>
  );
}

const isDeadLetter = ({ originalDestination, properties }: Message) =>
  !!originalDestination && properties.some(({ name }) => name === "dlqDeliveryFailureCause");

type MessageList = { total: number; more: boolean; items: Placed<Message>[] } & Counted;

function usePage(params: QueryParams<"messages">, live: boolean): Result<MessageList> {
  const all = showsAll.value;
  const ofOne = useQuery("messages", all ? null : params, live ? 3000 : 0);
  const ofAll = useQuery("all/messages", all ? params : null, live ? everyFanOut : 0);
  return all ? ofAll : ofOne;
}

/** newGaps leaves out the brokers that the top of the page already names. */
function newGaps(of: Coverage | undefined, named: Coverage): Coverage | undefined {
  const isNamed = (name: string) => named.unanswered?.some(({ broker }) => broker === name);
  const unanswered = of?.unanswered?.filter(({ broker }) => !isNamed(broker));
  return unanswered?.length || of?.crossed ? { ...of, unanswered } : undefined;
}

export function Browser({ queue, coverage }: { queue: string; coverage: Coverage }) {
  const given = (name: string) => param(name) || undefined;
  const [selector, grep, group] = [withPeriod(given("selector")), given("grep"), given("group")];
  const filter = {
    queue,
    selector,
    grep,
    group,
    ignoreCase: grep ? !param("matchCase") : undefined,
  };
  const searching = !!(grep ?? group);
  const { offset, limit } = paging();
  const broker = view.value;
  const [ticked, setTicked] = useState<Row[]>([]);
  useEffect(() => setTicked([]), [queue, broker, selector, grep, group, filter.ignoreCase]);
  const [typed, setTyped] = useState<Typed>({});
  useEffect(() => setTyped((old) => ({ ...old, selector: undefined })), [selector]);
  useEffect(() => setTyped((old) => ({ ...old, grep: undefined })), [grep]);
  const isUnapplied = Object.entries(typed).some(
    ([name, text]) => text !== undefined && text !== param(name),
  );

  // A selector or a later page may read the whole queue, and rows must not move during a selection.
  const live = !selector && !offset && !searching && ticked.length === 0;
  // During a search, the first messages still show whether the queue has dead letters.
  const params = searching ? { queue, limit } : { queue, selector, offset, limit };
  const page = usePage({ ...params, bodyBytes: previewBytes }, live);
  const browsed = page.data?.items ?? [];
  // The pages of a selector are browsed, and a search counts its matches.
  const filters = searching || !!selector;
  const listed = searching ? listedMatches : 1;
  const search = useSearch(filters ? { ...filter, limit: listed } : null, broker);
  const matches = search.data?.items ?? [];
  const found = search.state === "done" ? search.data : undefined;
  const rows = searching ? pageOf(matches).items : browsed.map(asMatch);

  // The actions wait until their messages are counted.
  let scope: Scope | undefined;
  let label = "";
  if (ticked.length > 0) {
    scope = rowsScope(queue, broker, ticked);
    label = `${count(ticked.length)} selected`;
  } else if (found) {
    const entered = { selector: given("selector"), period: describePeriod() };
    scope = { ...searchScope(filter, broker, found), typed: entered };
    label = `${count(found.matched)} found`;
  } else if (!filters && page.data) {
    scope = { ...countedScope({ queue }, broker, page.data.total, page.data), isWholeQueue: true };
    label = `All ${count(page.data.total)}`;
  }
  const dead = isDeadLetterQueue(queue) || browsed.some(isDeadLetter);
  const retry = dead || browsed.some((item) => item.originalDestination);

  const columns = withBroker<Match>(columnsOf(queue, broker));
  if (mayChange.value) columns.unshift(checkColumn(rows, ticked, setTicked));
  const table = <Table rows={rows} columns={columns} rowKey={keyOf} />;
  const noMatch = <Empty icon="queue" title="No matching messages" />;

  return (
    <>
      {dead && !!page.data?.total && <DeadLetterGroups queue={queue} total={page.data.total} />}
      <div class="toolbar">
        <Conditions onType={(change) => setTyped((old) => ({ ...old, ...change }))} />
        {isUnapplied && <span class="muted">Press Enter to apply</span>}
        {!isUnapplied && scope && rows.length > 0 && (
          <div class="actions" role="group" aria-label="Actions on messages">
            <span class="muted">{label}</span>
            <ExportLink scope={scope} />
            <MessageActions scope={scope} retry={retry} after={() => setTicked([])} />
          </div>
        )}
      </div>
      <Incomplete of={newGaps(searching ? found : page.data, coverage)} />
      {searching ? (
        <>
          <SearchProgress of={search} />
          {rows.length > 0 ? table : found && noMatch}
          <Pager
            shown={rows.length}
            total={matches.length}
            more={offset + limit < matches.length}
          />
          {found && <SearchSummary of={found} />}
        </>
      ) : (
        <Loaded result={page}>
          {({ total, more }) => (
            <>
              {selector && <SearchProgress of={search} />}
              {rows.length > 0 && table}
              {rows.length === 0 &&
                (total && (selector || offset) ? (
                  noMatch
                ) : (
                  <Empty icon="queue" title="The queue is empty" />
                ))}
              <Pager shown={rows.length} total={selector ? undefined : total} more={more} />
            </>
          )}
        </Loaded>
      )}
    </>
  );
}
