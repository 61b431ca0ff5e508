// Browsing the messages of a queue.

import { useEffect, useState } from "preact/hooks";
import { MessageActions } from "../actions/messages";
import { mayChange } from "../api/live";
import { refresh, useQuery } from "../api/query";
import type { Body, Message } from "../api/schema";
import { bytes, count, dateTime, isDeadLetterQueue, words } from "../format";
import { href, param } from "../route";
import { Badge, Button, Empty, Loaded, Name } from "../ui/basics";
import { type Column, Pager, paging, SearchField, Table } from "../ui/table";

const previewBytes = 160;

function Preview({ body }: { body: Body }) {
  if (body.type !== "text") return <span class="muted">{body.type}</span>;
  return (
    <span class="preview">
      <Name mono text={(body.text ?? "").replace(/\s+/g, " ")} />
    </span>
  );
}

function columnsOf(queue: string): Column<Message>[] {
  return [
    {
      label: "Id",
      kind: "main",
      cell: ({ id, state }) => (
        <span class="inline">
          <a href={href("message", { queue, id })}>
            <Name mono text={id} />
          </a>
          {state !== "pending" && <Badge>{words(state)}</Badge>}
        </span>
      ),
    },
    { label: "Body", kind: "wide", cell: (row) => <Preview body={row.body} /> },
    { label: "Arrived", kind: "time", cell: (row) => dateTime(row.arrivedMs) },
    { label: "Priority", kind: "number", cell: (row) => row.priority },
    { label: "Size", kind: "number", cell: (row) => bytes(row.body.length) },
  ];
}

function checkColumn(all: string[], ids: string[], set: (ids: string[]) => void): Column<Message> {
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

export function Browser({ queue }: { queue: string }) {
  const selector = param("selector");
  const { offset, limit } = paging();
  const [ids, setIds] = useState<string[]>([]);
  useEffect(() => setIds([]), [selector, offset]);
  // A selector or a later page may read the whole queue, and rows must not move during a selection.
  const live = !selector && !offset && ids.length === 0;
  const params = { queue, selector, offset, limit, bodyBytes: previewBytes };
  const result = useQuery("messages", params, live ? 3000 : 0);
  const items = result.data?.items ?? [];

  const columns = columnsOf(queue);
  const all = items.map(({ id }) => id);
  if (mayChange.value) columns.unshift(checkColumn(all, ids, setIds));
  const scope = ids.length ? { queue, ids } : { queue, selector: selector || undefined };
  const retry = isDeadLetterQueue(queue) || items.some((item) => item.originalDestination);

  return (
    <>
      <div class="toolbar">
        <SearchField
          label="Selector"
          name="selector"
          placeholder="Selector: region = 'EU'"
          onEnter
        />
        <Button icon="refresh" label="Reload the messages" onClick={refresh} />
        {mayChange.value && items.length > 0 && (
          <div class="actions" role="group" aria-label="Actions on messages">
            <span class="muted">
              {ids.length ? `${count(ids.length)} selected` : selector ? "All matching" : "All"}
            </span>
            <MessageActions scope={scope} retry={retry} after={() => setIds([])} />
          </div>
        )}
      </div>
      <Loaded result={result}>
        {({ total, more }) => (
          <>
            {items.length > 0 ? (
              <Table
                rows={items}
                columns={columns}
                rowKey={(row) => `${row.id} ${row.arrivedMs}`}
              />
            ) : (
              <Empty icon="queue" title={total ? "No matching messages" : "The queue is empty"} />
            )}
            <Pager shown={items.length} total={selector ? undefined : total} more={more} />
          </>
        )}
      </Loaded>
    </>
  );
}
