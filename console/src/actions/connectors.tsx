// Starting and stopping a network connector.

import { post } from "../api/client";
import { listOfNames } from "../api/coverage";
import { overview } from "../api/live";
import { plural } from "../format";
import { Action, Name } from "../ui/basics";
import { act, ask } from "../ui/dialog";

export function ConnectorSwitch({ name, state }: { name: string; state: string }) {
  if (state === "STOPPED") {
    const start = () => act(post("connectors/start", { name }), `Started ${name}.`);
    return <Action onClick={start}>Start</Action>;
  }
  const own = overview.value?.status.bridges.filter((x) => x.name === name && !x.accepted) ?? [];
  const peers = own.flatMap(({ peer, lastPeer, uri, state: of }) =>
    of === "DISCOVERING" ? [] : [peer || lastPeer || uri],
  );
  const bridges = peers.length > 1 ? `all ${peers.length} of its bridges` : "its bridge";
  const stop = () =>
    ask({
      title: `Stop network connector ${name}?`,
      body: (
        <p>
          {peers.length > 0 && <Name text={`This stops ${bridges}, to ${listOfNames(peers)}. `} />}
          The connector forwards nothing{own.some(({ duplex }) => duplex) &&
            " in either direction"}{" "}
          until it is started again or the broker restarts.
        </p>
      ),
      confirm: "Stop",
      danger: true,
      run: () => post("connectors/stop", { name }).then(() => `Stopped ${name}.`),
    });
  return (
    <Action kind="danger" onClick={stop}>
      {peers.length > 1 ? `Stop ${plural(peers.length, "bridge")}` : "Stop"}
    </Action>
  );
}
