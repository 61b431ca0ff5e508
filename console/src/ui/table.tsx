// Tables, with their search field and pager. Search, order and page are kept in the URL.

import type { ComponentChildren } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import type { Page } from "../api/client";
import type { Result } from "../api/query";
import { count } from "../format";
import { param, setParams } from "../route";
import { Button, Empty, Loaded } from "./basics";
import { Icon } from "./icon";

export const pageSize = 50;

export interface Column<Row> {
  label: string;
  cell: (row: Row) => ComponentChildren;
  /** header replaces the label in the table's head. */
  header?: ComponentChildren;
  /** On a phone a row is a card: "main", "wide" and "note" cells get a line of their own. */
  kind?: "main" | "wide" | "note" | "gauge" | "number" | "time" | "check" | "actions";
  /** minor hides the column on a phone. */
  minor?: boolean;
  /** sort is the API's name for the column, if the broker can sort by it. */
  sort?: string;
}

interface TableProps<Row> {
  columns: Column<Row>[];
  rowKey: (row: Row) => string;
}

/** order returns the sort parameters. Names ascend at first, and numbers descend. */
export function order() {
  return { sort: param("sort") || "name", descending: param("descending") !== "" };
}

function Heading<Row>({ column }: { column: Column<Row> }) {
  if (!column.sort) {
    return (
      <th scope="col" class={column.kind}>
        {column.header ?? (
          <span class={column.kind === "actions" ? "unseen" : undefined}>{column.label}</span>
        )}
      </th>
    );
  }
  const { sort, descending } = order();
  const active = sort === column.sort;
  const next = { sort: column.sort, descending: active ? !descending : column.kind === "number" };
  return (
    <th
      scope="col"
      class={column.kind}
      data-minor={column.minor}
      aria-sort={active ? (descending ? "descending" : "ascending") : "none"}
    >
      <button type="button" onClick={() => setParams({ ...next, offset: 0 })}>
        {column.label}
      </button>
    </th>
  );
}

export function Table<Row>({ columns, rows, rowKey }: TableProps<Row> & { rows: Row[] }) {
  return (
    <div class="table">
      <table>
        <thead>
          <tr>
            {columns.map((column) => (
              <Heading key={column.label} column={column} />
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((row) => (
            <tr key={rowKey(row)}>
              {columns.map((column) => (
                <td
                  key={column.label}
                  class={column.kind}
                  data-minor={column.minor}
                  data-label={column.label}
                >
                  {column.cell(row)}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

/** paging returns the API's paging parameters. A page with two lists needs two names. */
export function paging(name = "offset") {
  return { offset: Math.max(0, Math.floor(Number(param(name))) || 0), limit: pageSize };
}

export function Pager(props: { shown: number; total?: number; more: boolean; name?: string }) {
  const { shown, total, more, name = "offset" } = props;
  const { offset } = paging(name);
  if (!offset && !more) return null;
  // If the list has shrunk, the previous page is its last.
  const last = total === undefined ? offset : Math.floor((total - 1) / pageSize) * pageSize;
  const previous = Math.max(0, Math.min(offset - pageSize, last));
  return (
    <nav class="pager" aria-label="Pages">
      <span>
        {shown ? `${count(offset + 1)}–${count(offset + shown)}` : "None"}
        {total !== undefined && ` of ${count(total)}`}
      </span>
      <Button
        icon="back"
        label="Previous page"
        disabled={!offset}
        onClick={() => setParams({ [name]: previous })}
      />
      <Button
        icon="next"
        label="Next page"
        disabled={!more}
        onClick={() => setParams({ [name]: offset + pageSize })}
      />
    </nav>
  );
}

export const noMatch = (
  <Empty icon="search" title="Nothing matches">
    Change the search or the filter.
  </Empty>
);

/** PagedTable shows one page of a list, or `empty` if the whole list is. */
export function PagedTable<Row>(
  props: TableProps<Row> & { result: Result<Page<Row>>; empty: ComponentChildren; name?: string },
) {
  const { result, empty, name, ...table } = props;
  return (
    <Loaded result={result}>
      {({ items, total }) => (
        <>
          {total > 0 && <Table {...table} rows={items} />}
          {total === 0 && (param("search") || param("filter") ? noMatch : empty)}
          <Pager
            shown={items.length}
            total={total}
            more={paging(name).offset + pageSize < total}
            name={name}
          />
        </>
      )}
    </Loaded>
  );
}

interface FieldProps {
  label: string;
  /** name is the URL parameter that the field edits. */
  name?: string;
  placeholder?: string;
  /** onEnter makes the field wait for the Enter key, instead of a pause in typing. */
  onEnter?: boolean;
  /** onType gets the text before it is applied. */
  onType?: (text: string) => void;
}

export function SearchField({ label, name = "search", placeholder, onEnter, onType }: FieldProps) {
  const current = param(name);
  const [text, setText] = useState(current);
  const timer = useRef<number | undefined>(undefined);
  useEffect(() => setText(current), [current]);
  useEffect(() => () => clearTimeout(timer.current), []);
  const commit = (value: string) => setParams({ [name]: value, offset: 0 });
  return (
    <form
      class="search"
      role="search"
      onSubmit={(event) => {
        event.preventDefault();
        commit(text);
      }}
    >
      <Icon name="search" />
      <input
        type="search"
        aria-label={label}
        placeholder={placeholder ?? label}
        spellcheck={false}
        value={text}
        onInput={({ currentTarget: { value } }) => {
          setText(value);
          onType?.(value);
          clearTimeout(timer.current);
          // Applying the same text again would only undo a change of the page.
          if (value === current) return;
          if (!onEnter || !value) timer.current = window.setTimeout(commit, 200, value);
        }}
      />
    </form>
  );
}

interface ChoiceProps {
  label: string;
  name: string;
  options: [string, string][];
  /** initial is the default, if that is not the first option. */
  initial?: string;
}

/** Choice is a row of buttons that sets one URL parameter. */
export function Choice(props: ChoiceProps) {
  const current = param(props.name) || props.initial || props.options[0]?.[0];
  return (
    <div class="choice" role="group" aria-label={props.label}>
      {props.options.map(([value, label]) => (
        <button
          key={value}
          type="button"
          aria-pressed={value === current}
          onClick={() => setParams({ [props.name]: value, offset: 0 })}
        >
          {label}
        </button>
      ))}
    </div>
  );
}

/** pageOf cuts the current page out of a list that the browser has whole. */
export function pageOf<Row>(rows: Row[], name?: string): Page<Row> {
  const { offset, limit } = paging(name);
  return { total: rows.length, items: rows.slice(offset, offset + limit) };
}
