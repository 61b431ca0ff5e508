// The period by which messages are selected. It is in the URL parameters since and until.

import { useEffect, useState } from "preact/hooks";
import { param, setParams } from "../route";
import { parseTime, timeText } from "../time";
import { Button } from "./basics";

/** The header with the time of arrival, which a dead letter has from its failure. */
const arrival = "JMSActiveMQBrokerInTime";

type Bound = "since" | "until";

/** An age in a link counts from here, so that the period does not move while a page shows it. */
const loadedMs = Date.now();

const boundOf = (name: Bound) => (param(name) ? parseTime(param(name), loadedMs) : undefined);

/** periodProblem says why the period cannot be applied, or is "". */
export function periodProblem(): string {
  const invalid = (["since", "until"] as const).find(
    (name) => param(name) && boundOf(name) === undefined,
  );
  if (invalid) {
    return `"${param(invalid)}" is not a time. Write 2h, 09:00, yesterday 14:30 or 2027-01-05 14:30.`;
  }
  const [since, until] = [boundOf("since"), boundOf("until")];
  if (since === undefined) return "";
  if (until !== undefined && until <= since) {
    return "Until must be after Since. A day without a time means its start.";
  }
  return since > Date.now() ? "Since is in the future. Add the day, as in yesterday 23:00." : "";
}

/** withPeriod adds the period to a selector. Check periodProblem first. */
export function withPeriod(selector?: string): string | undefined {
  const term = (comparison: string, ms?: number) =>
    ms === undefined ? [] : [`${arrival} ${comparison} ${ms}`];
  const bounds = [...term(">=", boundOf("since")), ...term("<", boundOf("until"))];
  if (bounds.length === 0) return selector;
  // The selector may end with a comment.
  return [...(selector?.trim() ? [`(${selector}\n)`] : []), ...bounds].join(" AND ");
}

/** describePeriod returns "" if no period is set. */
export function describePeriod(): string {
  const words = (word: string, ms?: number) =>
    ms === undefined ? [] : [`${word} ${timeText(ms)}`];
  return [...words("since", boundOf("since")), ...words("before", boundOf("until"))].join(" and ");
}

/** settled fixes the time that a text means now. Any other text stays, and is shown as a problem. */
function settled(text: string): string {
  const ms = parseTime(text, Date.now());
  return ms === undefined ? text.trim() : timeText(ms);
}

/** OnType gets the text of a field while that differs from the applied one, and then undefined. */
type OnType = (name: Bound, text: string | undefined) => void;

function TimeField({ label, name, onType }: { label: string; name: Bound; onType: OnType }) {
  const applied = param(name);
  const [typed, setTyped] = useState<string>();
  function show(text: string | undefined) {
    setTyped(text);
    onType(name, text);
  }
  useEffect(() => setTyped(undefined), [applied]);
  function commit() {
    if (typed === undefined) return;
    setParams({ [name]: settled(typed), offset: 0 });
    show(undefined);
  }
  return (
    <label class="checkbox time-field">
      {label}
      <input
        type="text"
        name={name}
        placeholder={name === "since" ? "2h, 09:00, yesterday" : "now"}
        autocomplete="off"
        spellcheck={false}
        value={typed ?? applied}
        onInput={(event) => show(event.currentTarget.value)}
        onKeyDown={(event) => event.key === "Enter" && commit()}
        onBlur={commit}
      />
    </label>
  );
}

/** choices has the Since and the Until of each common period. */
const choices: Record<string, [string, string]> = {
  "Last 10 minutes": ["10m", ""],
  "Last hour": ["1h", ""],
  "Last 24 hours": ["24h", ""],
  Today: ["today", ""],
  Yesterday: ["yesterday", "today"],
};

/** PeriodFields is one button until it is used, because few searches need it. */
export function PeriodFields({ onType }: { onType: OnType }) {
  const [isOpen, setOpen] = useState(false);
  if (!isOpen && !param("since") && !param("until")) {
    return <Button onClick={() => setOpen(true)}>Time</Button>;
  }
  function clear() {
    setOpen(false);
    setParams({ since: "", until: "", offset: 0 });
  }
  function choose(select: HTMLSelectElement) {
    const [since = "", until = ""] = choices[select.value] ?? [];
    select.value = ""; // the fields show the period, which is fixed from now on
    setParams({ since: settled(since), until: settled(until), offset: 0 });
  }
  return (
    <div class="period">
      <select class="brokers" aria-label="Period" onChange={(event) => choose(event.currentTarget)}>
        <option value="" hidden>
          Period
        </option>
        {Object.keys(choices).map((choice) => (
          <option key={choice}>{choice}</option>
        ))}
      </select>
      <TimeField label="Since" name="since" onType={onType} />
      <TimeField label="Until" name="until" onType={onType} />
      <Button icon="close" label="Any time" onClick={clear} />
    </div>
  );
}
