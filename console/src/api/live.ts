// The state that every page shares. It is kept current only while the tab is visible.

import { batch, computed, effect, signal } from "@preact/signals";
import { apiUrl, asApiError, get, signOut } from "./client";
import type { Bridge, Map as NetworkMap, Overview, Reason, Session } from "./schema";

/** pollMs is the pause between two overviews. They list the bridges, so a hub's are large. */
const pollMs = () =>
  Math.min(Math.max(1000, 5 * (overview.peek()?.status.bridges.length ?? 0)), 5000);
const retryMs = 2000;
/** A stream that is silent for this long counts as lost. The broker writes at least every 5 s. */
const silenceMs = 15_000;

export const visible = signal(!document.hidden);
/** streaming is set while the map is shown. Only then does the broker have to ask its peers. */
export const streaming = signal(false);
export const overview = signal<Overview>();
export const network = signal<NetworkMap>();
/** networkAtMs is when the map arrived, by the browser's clock. */
export const networkAtMs = signal(0);
export const session = signal<Session>();
export const reasons = signal(new Map<string, Reason>());
/** outage says why the data are not current. It is "" while they are. */
export const outage = signal("");

/** ownMember is the address of the opened broker in its replicated group, or "". */
export const ownMember = signal("");
/** showsMaster means that the opened broker is a slave, and that the pages show its master. */
export const showsMaster = computed(() => {
  const shown = overview.value?.status.group?.address;
  return !!shown && !!ownMember.value && shown !== ownMember.value;
});

export const mayChange = computed(() => session.value?.readOnly === false);
export const brokerName = computed(() => overview.value?.status.broker ?? "");
/** hasBridges includes the bridges that are down, and those that peers have made. */
export const hasBridges = computed(() => {
  const status = overview.value?.status;
  return !!status && status.bridges.length + status.incoming.length > 0;
});

/** mayLeadToHopwire includes a bridge that is still trying to reach its peer for the first time. */
function mayLeadToHopwire({ hopwire, lastHopwire, peer, lastPeer, state }: Bridge): boolean {
  if (peer || lastPeer) return hopwire || !!lastHopwire;
  return !["STOPPED", "DISCOVERING", "NOT_HONOURED"].includes(state);
}

/** hasPeers reports whether there are other brokers that the console could manage. */
export const hasPeers = computed(() => {
  const status = overview.value?.status;
  return (
    !!status &&
    (status.bridges.some(mayLeadToHopwire) || status.incoming.some(({ hopwire }) => hopwire))
  );
});

function receive(next: Overview) {
  batch(() => {
    outage.value = "";
    overview.value = next;
  });
}

/** introduce loads what changes only when the broker restarts. */
async function introduce(limit: AbortSignal) {
  const [user, codes] = await Promise.all([get("session", {}, limit), get("reasons", {}, limit)]);
  session.value = user;
  reasons.value = new Map(codes.map((reason) => [reason.code, reason]));
}

/** connect polls the overview, or follows the stream, until the returned function is called. */
function connect(stream: boolean): () => void {
  const stopped = new AbortController();
  let source: EventSource | undefined;
  let timer: number | undefined;

  const reopenAfter = (ms: number) => {
    clearTimeout(timer);
    timer = window.setTimeout(open, ms);
  };
  // EventSource hides why it has failed, so ordinary requests come first.
  async function open() {
    source?.close();
    const limit = AbortSignal.any([stopped.signal, AbortSignal.timeout(silenceMs)]);
    try {
      if (!session.peek() || outage.peek()) await introduce(limit);
      // A slave of a replicated store answers with its own overview only if it cannot ask its master.
      const next = await get("overview", { master: true }, limit);
      if (next.status.group && !ownMember.peek()) {
        ownMember.value = (await get("overview", {}, limit)).status.group?.address ?? "";
      }
      receive(next);
    } catch (cause) {
      if (stopped.signal.aborted) return;
      const error = asApiError(cause);
      // The broker sends a browser without a session to the identity provider.
      if (error.status === 401 && session.peek()?.singleSignOn) return location.reload();
      outage.value = error.message;
      return error.status === 401 ? undefined : reopenAfter(retryMs);
    }
    if (stopped.signal.aborted) return;
    if (!stream) return reopenAfter(pollMs());
    reopenAfter(silenceMs);
    source = new EventSource(apiUrl("stream", { master: true }));
    source.addEventListener("overview", (event) => {
      reopenAfter(silenceMs);
      receive(JSON.parse(event.data));
    });
    source.addEventListener("network", (event) =>
      batch(() => {
        network.value = JSON.parse(event.data);
        networkAtMs.value = Date.now();
      }),
    );
    source.addEventListener("error", () => {
      source?.close();
      reopenAfter(retryMs);
    });
  }

  void open();
  return () => {
    stopped.abort();
    source?.close();
    clearTimeout(timer);
  };
}

/** leave signs out. The updates stop first, because they would sign in again. */
export async function leave() {
  visible.value = false;
  try {
    await signOut();
  } catch (cause) {
    outage.value = asApiError(cause).message;
    visible.value = true;
  }
}

/** startLive starts the updates. */
export function startLive() {
  document.addEventListener("visibilitychange", () => (visible.value = !document.hidden));
  effect(() => (visible.value ? connect(streaming.value) : undefined));
}

/** logIn makes the browser ask for a password. If the user cancels that, nothing changes. */
export function logIn() {
  get("session", { login: true }, new AbortController().signal).then(
    () => location.reload(),
    () => undefined,
  );
}
