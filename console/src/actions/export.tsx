// Downloading messages, for hopwire producer --from.

import { allBrokers, messagesUrl, readText } from "../api/client";
import { shortName } from "../format";
import { act } from "../ui/dialog";
import type { Scope } from "./scope";

function urlOf({ conditions, broker, anywhere }: Scope): URL {
  const { ids = [], entries = [], maxSequences = [], cutoffs = [], ...params } = conditions;
  const url = new URL(messagesUrl("messages/export", { ...params, anywhere }, broker));
  for (const [name, values] of Object.entries({ id: ids, entry: entries, maxSequences, cutoffs })) {
    for (const value of values) url.searchParams.append(name, value);
  }
  return url;
}

/**
 * isComplete asks for the same export without any message. A download shows no error, so this finds
 * out beforehand whether a broker refuses the export, or is missing.
 */
async function isComplete(scope: Scope): Promise<boolean> {
  const { queue, consumed, cutoff, cutoffs } = scope.conditions;
  // No message has the entry 0. The brokers that are not named must still answer.
  const names = scope.reached?.length ? scope.reached : ["none"];
  const entries = scope.broker === allBrokers ? names.map((name) => `0:${name}`) : ["0"];
  const conditions = { queue, consumed, cutoff, cutoffs, entries };
  return (await readText(urlOf({ ...scope, anywhere: undefined, conditions }).href)) === "";
}

async function download(scope: Scope): Promise<string> {
  // The name of the file is all that can say so before the file is opened.
  const isWhole = (await isComplete(scope)) && !scope.missed?.length;
  const link = document.createElement("a");
  link.href = urlOf(scope).href;
  link.download = shortName(scope.conditions.queue) + (isWhole ? ".jsonl" : ".incomplete.jsonl");
  link.click();
  if (isWhole) return `Exporting to ${link.download}.`;
  throw new Error(`Some messages may be missing, and the last line of ${link.download} says why.`);
}

export function ExportLink({ scope }: { scope: Scope }) {
  return (
    <a
      class="button"
      href={urlOf(scope).href}
      onClick={(event) => {
        event.preventDefault();
        act(download(scope), (report) => report, "onFailure");
      }}
    >
      Export
    </a>
  );
}
