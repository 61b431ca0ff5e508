// The state of a search of a queue, and the groups of its dead letters.

import { useState } from "preact/hooks";
import { askToApply } from "../actions/messages";
import { searchScope } from "../actions/scope";
import type { Found } from "../api/client";
import { isPartial } from "../api/coverage";
import type { Destination } from "../api/lists";
import type { DeadLetterGroup } from "../api/schema";
import { type Search, useSearch } from "../api/search";
import { count, dateTime, plural, sentence, shortName } from "../format";
import { param, setParams } from "../route";
import { Action, Button, DestinationLink, Name, none, Notice } from "../ui/basics";
import { type Column, Table } from "../ui/table";
import { view } from "../view";

/** SearchProgress shows a search that is running, was stopped or has failed. */
export function SearchProgress({ of: { state, data, error, stop } }: { of: Search }) {
  if (error) return <Notice tone="bad">{sentence(error.message)}</Notice>;
  const examined = data ? `${count(data.examined)} of ${count(data.total)} examined` : "";
  if (state === "stopped") {
    return (
      <Notice tone="warn">
        The search was stopped{examined && ` with ${examined}`}. Reload to search again.
      </Notice>
    );
  }
  if (state === "done") return null;
  return (
    <div class="toolbar" role="status">
      <label class="search-progress">
        {data ? `${examined}, ${count(data.matched)} found` : "Searching"}
        <progress value={data ? data.examined / Math.max(data.total, 1) : 0} />
      </label>
      <Button onClick={stop}>Stop</Button>
    </div>
  );
}

/** SearchSummary says what a finished search has found. */
export function SearchSummary({ of }: { of: Found }) {
  return (
    <p class="footnote" role="status">
      Found {count(of.matched)} of {plural(of.examined, "message")}
      {isPartial(of) && ", but the search is incomplete"}.
      {of.items.length < of.matched && ` The first ${count(of.items.length)} are listed.`}
      {of.unreadable > 0 &&
        ` Not searched: ${plural(of.unreadable, "message")} whose body is damaged or too large.`}
    </p>
  );
}

function groupColumns(
  queue: string,
  broker: string,
  found: Found,
  mayRetry: boolean,
): Column<DeadLetterGroup>[] {
  const retry = ({ id, origin, cause, count: n }: DeadLetterGroup) =>
    askToApply("retry", {
      ...searchScope({ queue, group: id }, broker, found),
      count: n,
      about: `From ${shortName(origin)}: ${cause || "no cause"}`,
    });
  const actions = (row: DeadLetterGroup) => (
    <>
      {row.id === param("group") ? (
        <Button kind="primary" onClick={() => setParams({ group: "", offset: 0 })}>
          Show all
        </Button>
      ) : (
        <Button onClick={() => setParams({ group: row.id, offset: 0 })}>Show</Button>
      )}
      {row.origin && (
        <Action allowed={mayRetry} onClick={() => retry(row)}>
          Retry
        </Action>
      )}
    </>
  );
  return [
    {
      label: "Origin",
      kind: "main",
      cell: ({ origin }) => (origin ? <DestinationLink name={origin} /> : none),
    },
    { label: "Cause", kind: "wide", cell: ({ cause }) => (cause ? <Name text={cause} /> : none) },
    { label: "Messages", kind: "number", cell: (row) => count(row.count) },
    { label: "Latest arrival", kind: "time", cell: (row) => dateTime(row.newestMs) },
    { label: "Actions", kind: "actions", cell: actions },
  ];
}

/** Grouping reads the whole queue, so a longer one is grouped only on request. */
const groupedAtOnce = 20_000;
/** More groups would push the messages off the first screen. */
const firstGroups = 3;

/** revisionOf changes with the messages of a queue, unless that is too long to read again. */
export const revisionOf = ({ size, enqueued }: Destination) =>
  size <= groupedAtOnce ? `${size} ${enqueued}` : "";

export function DeadLetterGroups({ of, mayRetry }: { of: Destination; mayRetry: boolean }) {
  const { name: queue, size: total } = of;
  const [wanted, setWanted] = useState(total <= groupedAtOnce);
  const [all, setAll] = useState(false);
  // A limit of 0 would be left out of the request.
  const search = useSearch(wanted ? { queue, limit: 1 } : null, view.value, revisionOf(of));
  const result = search.state === "done" ? search.data : undefined;
  if (result?.groups.length === 0) return null;
  return (
    <section class="groups" aria-label="Dead letters by origin and cause">
      {!wanted && (
        <div class="toolbar">
          <Button onClick={() => setWanted(true)}>Group by origin and cause</Button>
        </div>
      )}
      {wanted && <SearchProgress of={search} />}
      {result && (
        <Table
          rows={all ? result.groups : result.groups.slice(0, firstGroups)}
          columns={groupColumns(queue, view.value, result, mayRetry)}
          rowKey={(row) => row.id}
        />
      )}
      {result && !all && result.groups.length > firstGroups && (
        <p class="footnote">
          <Button kind="quiet" onClick={() => setAll(true)}>
            and {plural(result.groups.length - firstGroups, "more group")}
          </Button>
        </p>
      )}
      {result && total > groupedAtOnce && result.total !== total && (
        <p class="footnote">The queue has changed since it was grouped. Reload to count again.</p>
      )}
      {result && result.ungrouped > 0 && (
        <p class="footnote">{plural(result.ungrouped, "message")} did not fit into these groups.</p>
      )}
    </section>
  );
}
