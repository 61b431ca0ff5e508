// The ticked messages of a queue. Without ticks an action applies to all messages, so they outlast
// a change of the tab or the page, and never go without a word.

import { signal } from "@preact/signals";
import { useEffect } from "preact/hooks";
import { toast } from "../ui/dialog";
import type { Row } from "./rows";

interface Ticks {
  queue: string;
  /** filter stands for the brokers and the conditions under which the messages were ticked. */
  filter: string;
  /** byPlace keeps the waiting messages apart from the consumed ones. */
  byPlace: Record<string, Row[]>;
}

const ticks = signal<Ticks>();

export function useTicks(
  queue: string,
  filter: string,
  place: string,
): [Row[], (rows: Row[]) => void] {
  useEffect(() => {
    const old = ticks.peek();
    if (old?.queue !== queue || old.filter === filter) return;
    ticks.value = undefined;
    if (Object.values(old.byPlace).flat().length > 0) {
      toast("warn", "No message is selected any more, because the filter has changed.");
    }
  }, [queue, filter]);
  const current = ticks.value;
  const byPlace = current?.queue === queue && current.filter === filter ? current.byPlace : {};
  const set = (rows: Row[]) => {
    ticks.value = { queue, filter, byPlace: { ...byPlace, [place]: rows } };
  };
  return [byPlace[place] ?? [], set];
}
