// Links to the consoles of other brokers.

import { brokerName, network } from "../api/live";
import { href, param } from "../route";
import { Name, Notice } from "../ui/basics";

const isLoopback = (host: string) => /^(127(\.\d+){3}|\[::1\]|(.*\.)?localhost)$/.test(host);

/** consoleOf checks the address that a broker reports, which is a peer's text. */
function consoleOf(broker: string): URL | undefined {
  const text = network.value?.brokers.find(({ name }) => name === broker)?.report?.console ?? "";
  return /^https?:\/\//.test(text) && URL.canParse(text) ? new URL(text) : undefined;
}

interface Props {
  broker: string;
  page: string;
  params?: Record<string, string>;
  label: string;
}

/** ConsoleLink opens a page in a broker's own console. It shows the host that it leads to. */
export function ConsoleLink({ broker, page, params, label }: Props) {
  const url = consoleOf(broker);
  if (!url) return <p class="muted">This broker reports no console.</p>;
  if (isLoopback(url.hostname) && !isLoopback(location.hostname)) {
    return <p class="muted">Its console listens on {url.host}, on its own machine only.</p>;
  }
  const target = url.origin + url.pathname + href(page, { ...params, on: broker });
  return (
    <p class="console-link">
      <a class="button" href={target} target="_blank" rel="noopener noreferrer">
        <Name text={label} />
      </a>
      <small class="muted">{url.host}</small>
    </p>
  );
}

/** WrongBroker warns if a ConsoleLink has led elsewhere, as a loopback address easily does. */
export function WrongBroker() {
  const meant = param("on");
  if (!meant || meant === brokerName.value) return null;
  return (
    <Notice tone="bad">
      The link was meant for the broker <Name text={meant} />, but this is the console of{" "}
      <Name text={brokerName.value} />. Start that broker with <code>--http-public-url</code>.
    </Notice>
  );
}
