// Browsing and searching the messages of a queue.

import { useEffect, useState } from "preact/hooks";
import { ExportLink } from "../actions/export";
import { MessageActions } from "../actions/messages";
import { type Counted, countedScope, rowsScope, type Scope, searchScope } from "../actions/scope";
import { usePermissionCheck } from "../api/access";
import type { QueryParams } from "../api/client";
import type { Coverage } from "../api/coverage";
import { type Destination, everyFanOut, type Placed } from "../api/lists";
import { mayHaveOthers, usesOf } from "../api/permissions";
import { refresh, type Result, useQuery } from "../api/query";
import type { Message } from "../api/schema";
import { useSearch } from "../api/search";
import { count, isDeadLetterQueue } from "../format";
import { param, setParams } from "../route";
import { Button, Empty, Loaded, Name, Notice } from "../ui/basics";
import { describePeriod, PeriodFields, periodProblem, withPeriod } from "../ui/period";
import { Choice, pageOf, Pager, paging, SearchField, Table } from "../ui/table";
import { Incomplete, withBroker } from "../ui/view";
import { allBrokers, remote, showsAll, view } from "../view";
import { KeptNote } from "./kept";
import { asMatch, checkColumn, columnsOf, keyOf, type Listed } from "./rows";
import { DeadLetterGroups, revisionOf, SearchProgress, SearchSummary } from "./search";
import { useTicks } from "./ticks";

const previewBytes = 160;
/** A search lists this many messages. Its actions apply to all that it has found. */
const listedMatches = 500;

type Typed = Partial<Record<"grep" | "selector" | "since" | "until", string>>;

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
      <PeriodFields onType={(name, text) => onType({ [name]: text })} />
      {param("group") && (
        <Button icon="close" onClick={() => setParams({ group: "", offset: 0 })}>
          One group
        </Button>
      )}
      <Button icon="refresh" label="Reload the messages" onClick={refresh} />
    </>
  );
}

const ofOthers =
  "The queue's figures also count the dead letters of other teams, which you may not read.";

const isDeadLetter = ({ originalDestination, properties }: Message) =>
  !!originalDestination && properties.some(({ name }) => name === "dlqDeliveryFailureCause");

type MessageList = {
  total: number;
  more: boolean;
  consumed?: boolean;
  items: Placed<Message>[];
} & Counted;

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

/** useApplied forgets the typed text of a field when the field is given its parameter's new value. */
function useApplied(name: keyof Typed, setTyped: (change: (old: Typed) => Typed) => void) {
  const applied = param(name);
  useEffect(() => setTyped((old) => ({ ...old, [name]: undefined })), [name, applied, setTyped]);
}

const places: [string, string][] = [
  ["", "Waiting"],
  ["consumed", "Consumed"],
  ["anywhere", "Anywhere"],
];

export function Browser({ of: destination, coverage }: { of: Destination; coverage: Coverage }) {
  const { name: queue, kept } = destination;
  const place = kept?.periodMs ? param("place") : "";
  const consumed = place === "consumed" || undefined;
  const anywhere = place === "anywhere" || undefined;
  const given = (name: string) => param(name) || undefined;
  const [selector, grep, group] = [withPeriod(given("selector")), given("grep"), given("group")];
  const filter = {
    queue,
    consumed,
    selector,
    grep,
    group,
    ignoreCase: grep ? !param("matchCase") : undefined,
  };
  const searching = !!(grep ?? group ?? anywhere);
  const { offset, limit } = paging();
  const broker = anywhere ? allBrokers : view.value;
  const conditions = JSON.stringify([view.value, selector, grep, group, filter.ignoreCase]);
  const [ticked, setTicked] = useTicks(queue, conditions, place);
  usePermissionCheck(destination.parts?.flatMap((part) => remote(part.broker) || []) ?? []);
  const problem = periodProblem();
  const [typed, setTyped] = useState<Typed>({});
  useApplied("selector", setTyped);
  useApplied("grep", setTyped);
  useApplied("since", setTyped);
  useApplied("until", setTyped);
  const isUnapplied = Object.entries(typed).some(
    ([name, text]) => text !== undefined && text !== param(name),
  );

  // A selector or a later page may read the whole queue, and rows must not move during a selection.
  const live = !selector && !offset && !searching && ticked.length === 0;
  // During a search, the first messages still show whether the queue has dead letters.
  const params = searching ? { queue, limit } : { queue, consumed, selector, offset, limit };
  const page = usePage({ ...params, bodyBytes: previewBytes }, live);
  const browsed = page.data?.items ?? [];
  // The pages of a selector are browsed, and a search counts its matches.
  const filters = searching || !!selector || mayHaveOthers(destination);
  const listed = searching ? listedMatches : 1;
  const request = filters && !problem ? { ...filter, anywhere, limit: listed } : null;
  // The count of a team's own dead letters follows the live list.
  const search = useSearch(request, broker, live ? revisionOf(destination) : "");
  const matches = search.data?.items ?? [];
  const found = search.state === "done" ? search.data : undefined;
  const rows = searching ? pageOf(matches).items : browsed.map(asMatch);

  // The actions wait until their messages are counted.
  let scope: Scope | undefined;
  let label = "";
  if (ticked.length > 0) {
    scope = rowsScope({ queue, consumed }, broker, ticked);
    label = `${count(ticked.length)} selected`;
  } else if (found && anywhere) {
    const missed = found.unanswered?.map((x) => x.broker);
    scope = { conditions: filter, broker, anywhere, count: found.matched, missed };
    label = `${count(found.matched)} found`;
  } else if (found) {
    const entered = { selector: given("selector"), period: describePeriod() };
    scope = { ...searchScope(filter, broker, found), typed: entered };
    label = `${count(found.matched)} found`;
  } else if (!filters && page.data && !!page.data.consumed === !!consumed) {
    scope = {
      ...countedScope({ queue, consumed }, broker, page.data.total, page.data),
      isWholeQueue: true,
    };
    label = `All ${count(page.data.total)}`;
  }
  const dead = !place && (isDeadLetterQueue(queue) || browsed.some(isDeadLetter));
  const retry = dead || browsed.some((item) => item.originalDestination);

  const { manage } = usesOf(destination);
  const columns = withBroker<Listed>(columnsOf(queue, broker, place), anywhere);
  if (manage && !anywhere) columns.unshift(checkColumn(rows, ticked, setTicked));
  const table = <Table rows={rows} columns={columns} rowKey={keyOf} />;
  const hasOthers = !consumed && mayHaveOthers(destination);
  const noMatch = (
    <Empty icon="queue" title="No matching messages">
      {hasOthers && ofOthers}
    </Empty>
  );
  const toolbar = (
    <div class="toolbar">
      {!!kept?.periodMs && <Choice label="Messages shown" name="place" options={places} />}
      <Conditions onType={(change) => setTyped((old) => ({ ...old, ...change }))} />
      {isUnapplied && <span class="muted">Press Enter to apply</span>}
      {!isUnapplied && !problem && scope && rows.length + ticked.length > 0 && (
        <div class="actions" role="group" aria-label="Actions on messages">
          <span class="muted">{label}</span>
          {ticked.length > 0 && (
            <Button icon="close" label="Clear the selection" onClick={() => setTicked([])} />
          )}
          <ExportLink scope={scope} />
          {manage && !anywhere && (
            <MessageActions scope={scope} retry={retry} after={() => setTicked([])} />
          )}
        </div>
      )}
    </div>
  );

  return (
    <>
      {dead && !!page.data?.total && <DeadLetterGroups of={destination} mayRetry={manage} />}
      {toolbar}
      <Incomplete of={newGaps(searching ? found : page.data, coverage)} />
      {problem ? (
        <Notice tone="bad">
          <Name text={problem} />
        </Notice>
      ) : searching ? (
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
                (total && (filters || offset) ? (
                  noMatch
                ) : (
                  <Empty
                    icon="queue"
                    title={consumed ? "No consumed message is kept" : "The queue is empty"}
                  />
                ))}
              <Pager shown={rows.length} total={filters ? undefined : total} more={more} />
            </>
          )}
        </Loaded>
      )}
      {hasOthers && !anywhere && rows.length > 0 && <p class="footnote">{ofOthers}</p>}
      {place && kept && <KeptNote of={kept} />}
    </>
  );
}
