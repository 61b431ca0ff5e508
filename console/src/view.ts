// Which brokers the pages show: all brokers of the network, the opened broker, or one other broker.

import { computed, signal } from "@preact/signals";
import { allBrokers } from "./api/client";
import { brokerName, hasPeers, overview } from "./api/live";
import { param, setParams } from "./route";
import { load, save } from "./storage";

export { allBrokers };

/** With more bridges than this, the pages ask all brokers only if the operator has chosen that. */
const mostBridgesByDefault = 50;

/** chosen is allBrokers, a broker's name, or "" if the operator has not chosen. */
const chosen = signal(load("view"));

/** choose changes the view of all pages, and remembers it in this browser. */
export function choose(broker: string) {
  save("view", broker);
  chosen.value = broker;
  setParams({ at: "", on: "", of: "", offset: 0 });
}

/** remote returns a broker's name as the API client needs it, which is "" for the opened broker. */
export const remote = (broker: string | undefined) =>
  !broker || broker === brokerName.value ? "" : broker;

/** chosenView is allBrokers, another broker's name, or "" for the opened broker. */
export const chosenView = computed(() => {
  if (!hasPeers.value) return "";
  if (chosen.value) return remote(chosen.value);
  return (overview.value?.status.bridges.length ?? 0) <= mostBridgesByDefault ? allBrokers : "";
});

/** view is chosenView, unless the link to the page names the brokers. */
export const view = computed(() => {
  if (param("at")) return remote(param("at"));
  // A link from another broker's console is meant for this broker's own messages.
  return param("on") ? "" : chosenView.value;
});

export const showsAll = computed(() => view.value === allBrokers);

/** onBrokers ends a sentence with the brokers that an action reaches. Without peers it is "". */
export function onBrokers(broker: string): string {
  if (broker === allBrokers) return " on all brokers";
  return broker || hasPeers.value ? ` on ${broker || brokerName.value}` : "";
}
