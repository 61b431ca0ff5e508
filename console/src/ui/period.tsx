// The period by which messages are selected. It is in the URL parameters since and until.

import { useState } from "preact/hooks";
import { param, setParams } from "../route";
import { Button } from "./basics";

/** The header with the time of arrival, which a dead letter has from its failure. */
const arrival = "JMSActiveMQBrokerInTime";

/** withPeriod adds the period, in the browser's time zone, to a selector. */
export function withPeriod(selector?: string): string | undefined {
  const bounds = Object.entries({ since: ">=", until: "<" }).flatMap(([name, comparison]) => {
    const ms = Date.parse(param(name));
    return Number.isNaN(ms) ? [] : [`${arrival} ${comparison} ${ms}`];
  });
  if (bounds.length === 0) return selector;
  // The selector may end with a comment.
  return [...(selector?.trim() ? [`(${selector}\n)`] : []), ...bounds].join(" AND ");
}

/** describePeriod returns "" if no period is set. */
export const describePeriod = () =>
  Object.entries({ since: "since", until: "before" })
    .flatMap(([name, word]) => (param(name) ? [`${word} ${param(name).replace("T", " ")}`] : []))
    .join(" and ");

function TimeField({ label, name }: { label: string; name: string }) {
  return (
    <label class="checkbox">
      {label}
      <input
        type="datetime-local"
        step={1}
        name={name}
        defaultValue={param(name)}
        onChange={(event) => setParams({ [name]: event.currentTarget.value, offset: 0 })}
      />
    </label>
  );
}

/** PeriodFields is one button until it is used, because few searches need it. */
export function PeriodFields() {
  const [isOpen, setOpen] = useState(false);
  if (!isOpen && !describePeriod()) return <Button onClick={() => setOpen(true)}>Time</Button>;
  function clear() {
    setOpen(false);
    setParams({ since: "", until: "", offset: 0 });
  }
  return (
    <>
      <TimeField label="Since" name="since" />
      <TimeField label="Until" name="until" />
      <Button icon="close" label="Any time" onClick={clear} />
    </>
  );
}
