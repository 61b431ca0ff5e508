// Browsing and searching the messages of a queue.

import { useEffect, useState } from "preact/hooks";
import { ExportLink, MessageActions, type Scope } from "../actions/messages";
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
import { type Column, pageOf, Pager, paging, SearchField, Table } from "../ui/table";
import { Incomplete, withBroker } from "../ui/view";
import { remote, showsAll, view } from "../view";
import { DeadLetterGroups, SearchProgress, SearchSummary } from "./search";

const previewBytes = 160;
/** A search lists this many messages. Its actions apply to all that it has found. */
const listedMatches = 500;

type Row = Placed<Match>;

/** asMatch gives a browsed message the form of one that a search has found. */
function asMatch({ id, state, arrivedMs, priority, body, broker }: Placed<Message>): Row {
  const excerpt = { before: "", text: "", after: body.text ?? "" };
  const content = { bodyType: body.type, length: body.length, ...excerpt };
  return { id, state, arrivedMs, priority, broker, ...content };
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
  return [
    {
      label: "Message",
      kind: "main",
      cell: (row) => (
        <>
          <Preview of={row} />
          <small class="one-line">
            {row.state !== "pending" && <Badge>{words(row.state)}</Badge>}{" "}
            <a href={href("message", { queue, id: row.id, at: row.broker ?? at })}>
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

function checkColumn(all: string[], ids: string[], set: (ids: string[]) => void): Column<Row> {
  return {
    label: "Select",
    kind: "check",
    header: (
      <input
        type="checkbox"
        aria-label="Select all on this page"
        checked={ids.length > 0 && ids.length === all.length}
        onChange={(event) => set(event.currentTarget.checked ? all : [])}
      />
    ),
    cell: ({ id }) => (
      <input
        type="checkbox"
        aria-label={`Select ${id}`}
        checked={ids.includes(id)}
        onChange={() => set(ids.includes(id) ? ids.filter((other) => other !== id) : [...ids, id])}
      />
    ),
  };
}

function Conditions() {
  return (
    <>
      <SearchField label="Text in the body" name="grep" onEnter />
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
      <SearchField label="Selector" name="selector" placeholder="Selector: region = 'EU'" onEnter />
      {param("group") && (
        <Button icon="close" onClick={() => setParams({ group: "", offset: 0 })}>
          One group
        </Button>
      )}
      <Button icon="refresh" label="Reload the messages" onClick={refresh} />
    </>
  );
}

function scopeLabel({ ids, count: found, selector }: Scope): string {
  if (ids) return `${count(ids.length)} selected`;
  if (found !== undefined) return `${count(found)} found`;
  return selector ? "All matching" : "All";
}

const isDeadLetter = ({ originalDestination, properties }: Message) =>
  !!originalDestination && properties.some(({ name }) => name === "dlqDeliveryFailureCause");

/** holderOf returns the broker that has all the ticked messages, so that no other is asked. */
function holderOf(rows: Row[], ids: string[]): string | undefined {
  const [first, ...others] = rows.filter(({ id }) => ids.includes(id)).map(({ broker }) => broker);
  return first && others.every((broker) => broker === first) ? remote(first) : undefined;
}

type MessageList = { total: number; more: boolean; items: Placed<Message>[] } & Coverage;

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
  const [selector, grep, group] = [given("selector"), given("grep"), given("group")];
  const filter = {
    queue,
    selector,
    grep,
    group,
    ignoreCase: grep ? !param("matchCase") : undefined,
  };
  const searching = !!(grep ?? group);
  const { offset, limit } = paging();
  const [ids, setIds] = useState<string[]>([]);
  useEffect(() => setIds([]), [selector, grep, group, filter.ignoreCase, offset]);

  // A selector or a later page may read the whole queue, and rows must not move during a selection.
  const live = !selector && !offset && !searching && ids.length === 0;
  // During a search, the first messages still show whether the queue has dead letters.
  const params = searching ? { queue, limit } : { queue, selector, offset, limit };
  const page = usePage({ ...params, bodyBytes: previewBytes }, live);
  const browsed = page.data?.items ?? [];
  const broker = view.value;
  const search = useSearch(searching ? { ...filter, limit: listedMatches } : null, broker);
  const matches = search.data?.items ?? [];
  const found = search.state === "done" ? search.data : undefined;
  const rows = searching ? pageOf(matches).items : browsed.map(asMatch);

  // The actions on a search wait for its end, and spare the messages that have arrived since.
  let scope: Scope | undefined = searching ? undefined : { ...filter, broker };
  if (found) {
    const { maxSequence, maxSequences, matched } = found;
    scope = { ...filter, broker, maxSequence, maxSequences, count: matched };
  }
  if (ids.length > 0) scope = { ...filter, broker: holderOf(rows, ids) ?? broker, ids };
  const dead = isDeadLetterQueue(queue) || browsed.some(isDeadLetter);
  const retry = dead || browsed.some((item) => item.originalDestination);

  const columns = withBroker<Match>(columnsOf(queue, broker));
  const all = rows.map(({ id }) => id);
  if (mayChange.value) columns.unshift(checkColumn(all, ids, setIds));
  const table = (
    <Table
      rows={rows}
      columns={columns}
      rowKey={(row) => `${row.broker} ${row.id} ${row.arrivedMs}`}
    />
  );
  const noMatch = <Empty icon="queue" title="No matching messages" />;

  return (
    <>
      {dead && !!page.data?.total && <DeadLetterGroups queue={queue} total={page.data.total} />}
      <div class="toolbar">
        <Conditions />
        {scope && rows.length > 0 && (
          <div class="actions" role="group" aria-label="Actions on messages">
            <span class="muted">{scopeLabel(scope)}</span>
            <ExportLink scope={scope} />
            <MessageActions scope={scope} retry={retry} after={() => setIds([])} />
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
