// Following a message through the network.

import { asApiError, post } from "../api/client";
import { listOfNames, reportOf } from "../api/coverage";
import { brokerName } from "../api/live";
import { everySurvey, useQuery } from "../api/query";
import type { Trace, TraceStep, Unanswered } from "../api/schema";
import { clock, count, dateTime, duration, plural, shortName, words } from "../format";
import { param } from "../route";
import { Action, Badge, Card, Empty, Loaded, Name, PageHeader } from "../ui/basics";
import { act, ask, NumberField } from "../ui/dialog";
import { ReasonCode } from "../ui/reasons";
import { Choice, SearchField } from "../ui/table";
import { ViewSelect } from "../ui/view";
import { remote, showsAll, view } from "../view";

const maxSteps = 500;

function Step({ step, startMs }: { step: TraceStep; startMs: number }) {
  const failed = !!step.reason || ["refused", "deadLettered", "expired"].includes(step.step);
  const details = [shortName(step.destination), step.party, step.detail].filter(Boolean);
  return (
    <li class={failed ? "warn" : "good"}>
      <time title={dateTime(step.timeMs)}>
        {clock(step.timeMs, true)}
        <small>+{duration(step.timeMs - startMs)}</small>
      </time>
      <i class="light" />
      <div>
        <span class="inline">
          <strong>{words(step.step)}</strong>
          <Badge>
            <Name text={step.broker} />
          </Badge>
          {step.reason && <ReasonCode code={step.reason} />}
        </span>
        <small>
          <Name text={details.join(" · ")} />
        </small>
      </div>
    </li>
  );
}

/** TraceSteps shows a timeline for each message of a trace. */
export function TraceSteps({ trace }: { trace: Trace }) {
  const messages = new Map<string, TraceStep[]>();
  for (const step of trace.steps.slice(0, maxSteps)) {
    messages.set(step.messageId, [...(messages.get(step.messageId) ?? []), step]);
  }
  const off = trace.brokers.flatMap(({ broker, oneIn }) => (oneIn ? [] : [broker]));
  const moreOff = off.length > 10 ? ` and ${count(off.length - 10)} more` : "";
  const moreSilent = trace.unanswered.length - 5;
  const notes = [
    trace.steps.length > maxSteps && `These are the first ${maxSteps} steps.`,
    off.length > 0 && `Tracing is off on ${off.slice(0, 10).join(", ")}${moreOff}.`,
    ...trace.unanswered.slice(0, 5).map(({ broker, why }) => `No answer from ${broker}: ${why}.`),
    moreSilent > 0 && `No answer from ${plural(moreSilent, "more broker")}.`,
  ].filter(Boolean);
  return (
    <>
      {messages.size === 0 && (
        <Empty icon="trace" title="No steps were recorded">
          A broker records a message only while tracing is on, and keeps only the latest steps.
        </Empty>
      )}
      {[...messages].map(([id, steps]) => (
        <div key={id} class="padded">
          {id !== param("id") && <Name mono text={id} />}
          <ol class="timeline">
            {steps.map((step, i) => (
              <Step key={i} step={step} startMs={steps[0]?.timeMs ?? 0} />
            ))}
          </ol>
        </div>
      ))}
      {notes.length > 0 && (
        <p class="footnote">
          <Name text={notes.join(" ")} />
        </p>
      )}
    </>
  );
}

type Recording = Trace["brokers"][number];

/** setTracing changes the switch of each broker, and throws PartlyDone if only some obey. */
async function setTracing(brokers: Recording[], oneIn: number): Promise<string> {
  const unanswered: Unanswered[] = [];
  for (const { broker } of brokers) {
    await post("tracing", { oneIn }, remote(broker)).catch((cause: unknown) => {
      if (brokers.length === 1) throw cause;
      unanswered.push({ broker, why: asApiError(cause).message });
    });
  }
  const changed = brokers.length - unanswered.length;
  const where = brokers.length > 1 ? ` for ${plural(changed, "broker")}` : "";
  const report = `Tracing is ${oneIn ? "on" : "off"}${where}.`;
  return reportOf({ complete: unanswered.length === 0, unanswered }, report);
}

function askToTrace(brokers: Recording[]) {
  ask({
    title: `Trace messages on ${listOfNames(brokers.map(({ broker }) => broker))}`,
    body: (
      <NumberField
        label="Record one message in"
        name="oneIn"
        min={1}
        max={1_000_000_000}
        defaultValue="1"
        required
      />
    ),
    confirm: "Start tracing",
    run: ({ field }) => setTracing(brokers, Number(field("oneIn"))),
  });
}

/** Switch turns tracing on and off for the brokers of the view. */
function Switch({ brokers }: { brokers: Recording[] }) {
  const on = brokers.filter(({ oneIn }) => oneIn > 0);
  const off = brokers.filter(({ oneIn }) => oneIn === 0);
  const oneIn = Math.max(...on.map((x) => x.oneIn));
  const sample = oneIn === 1 ? "every message" : `1 message in ${count(oneIn)}`;
  const where = brokers.length > 1 ? ` on ${on.length} of ${brokers.length} brokers` : "";
  return (
    <>
      <Badge tone={on.length > 0 ? "good" : "plain"}>
        {on.length > 0 ? `Recording ${sample}${where}` : "Not recording"}
      </Badge>
      {on.length > 0 && (
        <Action icon="pause" onClick={() => act(setTracing(on, 0), (report) => report)}>
          Stop tracing
        </Action>
      )}
      {off.length > 0 && (
        <Action icon="play" onClick={() => askToTrace(off)}>
          Start tracing
        </Action>
      )}
    </>
  );
}

export function TracePage() {
  const search = param("search").trim();
  const by = param("by") === "correlationId" ? "correlationId" : "messageId";
  // The answer about any id also says which brokers are tracing.
  const result = useQuery("trace", { [by]: search || "none" }, everySurvey, "");
  const shown = result.data?.brokers.filter(
    ({ broker }) => showsAll.value || broker === (view.value || brokerName.value),
  );
  const tools = (
    <>
      <SearchField label="Id" placeholder="Paste an id and press Enter" onEnter />
      <Choice
        label="Kind of id"
        name="by"
        options={[
          ["", "Message id"],
          ["correlationId", "Correlation id"],
        ]}
      />
    </>
  );
  return (
    <>
      <PageHeader
        title="Trace"
        beside={<ViewSelect />}
        about="Follow a message through the Hopwire brokers that it passed."
      >
        {!!shown?.length && <Switch brokers={shown} />}
      </PageHeader>
      <Card tools={tools}>
        {search ? (
          <Loaded result={result}>{(trace) => <TraceSteps trace={trace} />}</Loaded>
        ) : (
          <Empty icon="trace" title="Which message?">
            Enter its JMSMessageID, or the JMSCorrelationID of a request and its reply.
          </Empty>
        )}
      </Card>
    </>
  );
}
