// Closing a client's connection.

import { post } from "../api/client";
import { go, href, param } from "../route";
import { Action } from "../ui/basics";
import { ask } from "../ui/dialog";
import { onBrokers } from "../view";

/** Disconnect takes the id of a connection or of its client, and a broker as the API client does. */
export function Disconnect({ id, name, broker }: { id: string; name: string; broker: string }) {
  const close = () =>
    ask({
      title: `Close the connection of ${name}${onBrokers(broker)}?`,
      body: <p>Its unacknowledged messages are redelivered. A failover client reconnects.</p>,
      confirm: "Close connection",
      danger: true,
      async run() {
        await post("connections/close", { id }, broker);
        if (param("clientId")) go(href("connections"));
        return `Closed the connection of ${name}.`;
      },
    });
  return (
    <Action kind="danger" onClick={close}>
      Disconnect
    </Action>
  );
}
