// The columns that tell whether something is busy, behind, or fills the store.

import { bytes, duration } from "../format";
import { none, Rate } from "./basics";
import type { Column } from "./table";

interface Flow {
  inPerSecond: number;
  outPerSecond: number;
}

interface Load extends Flow {
  oldestMs: number;
  oldestAtLeast?: boolean;
  storedBytes: number;
}

export const flowColumns: Column<Flow>[] = [
  {
    label: "In",
    kind: "number",
    sort: "inPerSecond",
    cell: (row) => <Rate of={row.inPerSecond} />,
  },
  {
    label: "Out",
    kind: "number",
    sort: "outPerSecond",
    cell: (row) => <Rate of={row.outPerSecond} />,
  },
];

/** oldest is the age of the oldest message, or "" if none has waited for a second. */
export function oldest({ oldestMs, oldestAtLeast }: Load): string {
  if (oldestMs < 1000) return "";
  return (oldestAtLeast ? "> " : "") + duration(oldestMs);
}

export const loadColumns: Column<Load>[] = [
  ...flowColumns,
  { label: "Oldest", kind: "number", sort: "oldestMs", cell: (row) => oldest(row) || none },
  {
    label: "Stored",
    kind: "number",
    sort: "storedBytes",
    cell: (row) => (row.storedBytes ? bytes(row.storedBytes) : none),
  },
];
