// The queries that one broker and all brokers answer alike. Each asks the brokers of the view.

import { showsAll } from "../view";
import type { Answer, Page, QueryParams } from "./client";
import type { Coverage } from "./coverage";
import { type Result, useQuery } from "./query";
import type { DestinationDetail } from "./schema";

/** Placed is an item of a list. It names its broker if the list is that of all brokers. */
export type Placed<Item> = Item & { broker?: string };

type Merged = Answer<"all/destinations">["items"][number];

/** Destination has the parts of the brokers if its figures are their sums. */
export type Destination = DestinationDetail & Partial<Pick<Merged, "parts" | "partlyPaused">>;
export type Part = Merged["parts"][number];

/** everyFanOut is the pause after a query of all brokers, whose cost grows with their number. */
export function everyFanOut({ unanswered, brokers }: Coverage & { brokers?: object[] }): number {
  return Math.max(3000, 50 * ((brokers?.length ?? 0) + (unanswered?.length ?? 0)));
}

type ListPath = "connections" | "consumers" | "producers" | "durables" | "jobs";
type ListOf<P extends ListPath> = Page<Placed<Answer<P>["items"][number]>> & Coverage;

export function useList<P extends ListPath>(
  path: P,
  params: QueryParams<P> & QueryParams<`all/${P}`>,
  all = showsAll.value,
  everyMs = 2000,
): Result<ListOf<P>> {
  const ofOne: Result<ListOf<P>> = useQuery(path, all ? null : params, everyMs);
  const ofAll = useQuery(`all/${path}` as const, all ? params : null, everyFanOut);
  return all ? (ofAll as Result<ListOf<P>>) : ofOne;
}

export type DestinationList = Page<Destination> & Coverage & { messages?: number };

export function useDestinationList(params: QueryParams<"destinations">): Result<DestinationList> {
  const all = showsAll.value;
  const ofOne = useQuery("destinations", all ? null : params);
  const ofAll = useQuery("all/destinations", all ? params : null, everyFanOut);
  return all ? ofAll : ofOne;
}

/** useDestination has no destination if none of the brokers that have answered has it. */
export function useDestination(name: string): Result<{ destination?: Destination } & Coverage> {
  const all = showsAll.value;
  const ofOne = useQuery("destination", all ? null : { name }, 1000);
  const ofAll = useQuery("all/destination", all ? { name } : null, everyFanOut);
  return all ? ofAll : { ...ofOne, data: ofOne.data && { destination: ofOne.data } };
}
