// Starting and stopping a network connector.

import { post } from "../api/client";
import { Action } from "../ui/basics";
import { act, ask } from "../ui/dialog";

export function ConnectorSwitch({ name, state }: { name: string; state: string }) {
  if (state === "STOPPED") {
    const start = () => act(post("connectors/start", { name }), `Started ${name}.`);
    return <Action onClick={start}>Start</Action>;
  }
  const stop = () =>
    ask({
      title: `Stop network connector ${name}?`,
      body: <p>Its bridges forward nothing until it is started again or the broker restarts.</p>,
      confirm: "Stop",
      danger: true,
      run: () => post("connectors/stop", { name }).then(() => `Stopped ${name}.`),
    });
  return (
    <Action kind="danger" onClick={stop}>
      Stop
    </Action>
  );
}
