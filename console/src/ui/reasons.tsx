// Reason codes in words, and the broker's explanation of why messages wait.

import type { ComponentChildren } from "preact";
import { hasBridges, reasons } from "../api/live";
import { useQuery } from "../api/query";
import type {
  Cause as Verdict,
  Departure,
  Explanation,
  ExplanationOfWay,
  ExplanationRow,
  ReasonCount,
} from "../api/schema";
import { asking } from "../api/verdicts";
import { count, duration, isDeadLetterQueue, plural, sentence, words } from "../format";
import { href } from "../route";
import { Button, Card, type Children, Name, Notice, type Tone } from "./basics";
import { Table } from "./table";

/** Messages that wait for these reasons are on their way, or were meant to wait. */
const routine = new Set(["IN_FLIGHT", "COMMITTING", "IN_TRANSACTION", "SCHEDULED", "OTHER_ROUTE"]);

const isObstacle = (code: string) => !routine.has(code);

/** overdueMs is the time after which a message is stuck, even for a routine reason. */
const overdueMs = 10_000;

export const isHeldUp = (row: ExplanationRow) =>
  !row.working &&
  (isObstacle(row.reason) || (row.reason !== "SCHEDULED" && row.sinceMs >= overdueMs));

export const meaning = (code: string) => sentence(reasons.value.get(code)?.meaning ?? words(code));

export function ReasonCode({ code, tone }: { code: string; tone?: Tone }) {
  return (
    <a
      class={`badge code ${tone ?? (isObstacle(code) ? "warn" : "plain")}`}
      href={href("reasons", { search: code })}
      title={meaning(code)}
    >
      {code}
    </a>
  );
}

interface CauseProps extends Children {
  code: string;
  /** subject says how many messages, or which bridge, the cause applies to. */
  subject?: ComponentChildren;
  /** title and fix replace the code's general meaning and advice. */
  title?: string;
  fix?: string;
}

/** Cause shows a reason code with its meaning, its details and the fix. */
export function Cause({ code, subject, title, fix, children }: CauseProps) {
  const advice = fix ?? reasons.value.get(code)?.fix;
  return (
    <div class="cause">
      <div class="cause-head">
        <ReasonCode code={code} />
        <span class="muted">{subject}</span>
      </div>
      <p>
        <strong>
          <Name text={title ?? meaning(code)} />
        </strong>{" "}
        {children}
      </p>
      {advice && (
        <p class="fix">
          <b>To fix:</b> <Name text={sentence(advice)} />
        </p>
      )}
    </div>
  );
}

function RowCause({ row }: { row: ExplanationRow }) {
  const age = row.sinceMs >= 1000 ? `, oldest ${duration(row.sinceMs)}` : "";
  return (
    <Cause code={row.reason} subject={plural(row.count, "message") + age} fix={row.releases}>
      {row.who && <Name text={sentence(row.address ? `${row.who} at ${row.address}` : row.who)} />}{" "}
      {row.selector && (
        <>
          Selector: <Name mono text={row.selector} />{" "}
        </>
      )}
      {row.remark && <Name text={sentence(row.remark)} />}
    </Cause>
  );
}

/** WayCause shows the bridges that forward nothing for one reason. */
function WayCause({ code, ways }: { code: string; ways: ExplanationOfWay[] }) {
  const lines = new Set(
    ways.flatMap((way) => [way.text ?? "", way.apply ?? "", way.error ?? ""]).filter(Boolean),
  );
  const subject = ways.length > 1 ? plural(ways.length, "bridge") : `bridge ${ways[0]?.bridge}`;
  return (
    <Cause code={code} subject={<Name text={subject} />}>
      <Name text={[...lines].slice(0, 3).map(sentence).join(" ")} />
    </Cause>
  );
}

/** MainCause is the network's verdict on a destination. */
export function MainCause({ cause, destination }: { cause: Verdict; destination: string }) {
  const messages = cause.unseen ? "any messages" : plural(cause.count, "message");
  const subject = <Name text={`${messages} on ${cause.broker}`} />;
  // Dead letters are meant to have no consumer.
  if (isDeadLetterQueue(destination)) {
    return (
      <div class="cause">
        <p>
          <strong>Dead letters: {subject}.</strong> The property{" "}
          <code>dlqDeliveryFailureCause</code> of each says why it failed. Retry sends it back to
          its queue.
        </p>
      </div>
    );
  }
  return (
    <Cause code={cause.reason} subject={subject} title={sentence(cause.summary)} fix={cause.fix}>
      {cause.details && <Name text={sentence(cause.details)} />}
    </Cause>
  );
}

/** hasObstacle reports whether an explanation has anything that an operator should read. */
export function hasObstacle(x: Explanation): boolean {
  return x.rows.some(isHeldUp) || x.hints.length + x.refused.length > 0;
}

export function Causes({ of }: { of: Explanation }) {
  const codes = new Set(of.rows.length > 0 ? of.ways.map((way) => way.reason) : []);
  const unexamined = of.storedOnly + of.spooled;
  return (
    <div class="causes">
      {of.rows.map((row, i) => (
        <RowCause key={i} row={row} />
      ))}
      {[...codes].map((code) => (
        <WayCause key={code} code={code} ways={of.ways.filter((way) => way.reason === code)} />
      ))}
      {of.refused.map((refusal, i) => (
        <Cause key={i} code="DENIED" subject={plural(refusal.count, "time")} fix={refusal.releases}>
          <Name text={`User ${refusal.user} (${refusal.who}) may not ${refusal.what}.`} />
        </Cause>
      ))}
      {[of.remark ?? "", ...of.hints].filter(Boolean).map((hint) => (
        <Notice key={hint} tone="plain">
          <Name text={sentence(hint)} />
        </Notice>
      ))}
      {unexamined > 0 && (
        <p class="muted">{plural(unexamined, "more message")} on disk, not examined.</p>
      )}
    </div>
  );
}

/** AllCauses is folded if a main cause stands above it. */
export function AllCauses({ of, folded }: { of: Explanation; folded: boolean }) {
  if (!folded) return <Causes of={of} />;
  return (
    <details>
      <summary>
        All reasons on <Name text={of.broker} />
      </summary>
      <Causes of={of} />
    </details>
  );
}

function describeDeparture({ how, reason, to }: Departure): string {
  switch (how) {
    case "consumed":
      return "Consumed";
    case "expired":
      return to ? `Expired and moved to ${to}` : "Expired and discarded";
    case "deadLettered":
      return to ? `Dead-lettered to ${to}` : "Dead-lettered";
    case "duplicate":
      return "Dropped as duplicates";
    case "purged":
      return "Purged or deleted by an operator";
    case "moved":
      return to ? `Moved by an operator to ${to}` : "Moved by an operator";
    case "forwarded":
      return to ? `Forwarded to broker ${to}` : "Forwarded";
    case "dropped":
      return `Dropped. ${meaning(reason ?? "")}`;
    default:
      return words(how);
  }
}

/** Departures lists where the messages of a destination have gone since the broker's start. */
function Departures({ of }: { of: Departure[] }) {
  return (
    <Table
      rows={of}
      rowKey={(row) => `${row.how} ${row.reason} ${row.to}`}
      columns={[
        { label: "Where", kind: "main", cell: (row) => <Name text={describeDeparture(row)} /> },
        { label: "Messages", kind: "number", cell: (row) => count(row.count) },
        { label: "First", kind: "number", cell: (row) => `${duration(row.firstAgoMs)} ago` },
        { label: "Last", kind: "number", cell: (row) => `${duration(row.lastAgoMs)} ago` },
      ]}
    />
  );
}

/** Findings are what is known about why the messages of a destination wait. */
export interface Findings {
  name: string;
  /** here is this broker's explanation, once it has been loaded. */
  here?: Explanation;
  /** cause is the network's verdict, if anything is held up. */
  cause?: Verdict;
  /** isAsking means that the verdict is still to come. */
  isAsking: boolean;
}

/** useFindings asks one broker, and also the network if messages are held up anywhere. */
export function useFindings(name: string, broker: string, needsAttention: boolean): Findings {
  const here = useQuery("explain", { destination: name }, 3000, broker).data;
  const stuck = here !== undefined && hasObstacle(here);
  const empty = here !== undefined && here.rows.length === 0;
  // The messages for a consumer that gets none may wait on another broker.
  const starved =
    empty &&
    here.destination.consumers > 0 &&
    !here.departures.some(({ how, lastAgoMs }) => how === "consumed" && lastAgoMs < overdueMs);
  const asked = stuck || starved || needsAttention;
  const { data, error } = useQuery("locate", asked ? { destination: name } : null, 5000, "");
  const isAsking = stuck && hasBridges.value && !data && !error;
  return { name, here, cause: asked ? data?.cause : undefined, isAsking };
}

/** briefOf returns the main reason for waiting, or undefined if nothing is held up. */
function briefOf({ name, here, cause, isAsking }: Findings) {
  const row = here?.rows.find(isHeldUp);
  if ((cause ?? row) && isDeadLetterQueue(name)) {
    return { text: "Dead letters stay until they are retried, moved or deleted." };
  }
  if (isAsking) return { text: sentence(asking) };
  if (cause) return { code: cause.reason, text: sentence(cause.summary), fix: cause.fix };
  if (row) return { code: row.reason, text: meaning(row.reason), fix: row.releases };
  const [refusal] = here?.refused ?? [];
  if (refusal) {
    const text = `User ${refusal.user} may not ${refusal.what}.`;
    return { code: "DENIED", text, fix: refusal.releases };
  }
  const [hint] = here?.hints ?? [];
  return hint ? { text: sentence(hint) } : undefined;
}

/** BriefDiagnosis has the main reason for waiting in a few lines, and a button for the rest. */
export function BriefDiagnosis({ of, onMore }: { of: Findings; onMore: () => void }) {
  const brief = briefOf(of);
  if (!brief) return null;
  return (
    <section class="card brief" aria-label="Why messages wait">
      {brief.code && <ReasonCode code={brief.code} />}
      <div>
        <strong>
          <Name text={brief.text} />
        </strong>
        {brief.fix && (
          <span class="muted">
            To fix: <Name text={sentence(brief.fix)} />
          </span>
        )}
      </div>
      <Button onClick={onMore}>Details</Button>
    </section>
  );
}

/** Diagnosis says why the messages of a destination wait, and where others went. */
export function Diagnosis({ of: { name, here, cause, isAsking } }: { of: Findings }) {
  if (!here) return null;
  const stuck = hasObstacle(here);
  return (
    <>
      {(stuck || cause) && (
        <Card title="Why messages wait">
          <div class="padded stack">
            {cause && <MainCause cause={cause} destination={name} />}
            {isAsking && <p class="muted">{sentence(asking)}</p>}
            {stuck && <AllCauses of={here} folded={!!cause || isAsking} />}
          </div>
        </Card>
      )}
      {here.departures.length > 0 && (
        <Card title="Where messages went">
          <Departures of={here.departures} />
        </Card>
      )}
    </>
  );
}

/** ReasonCounts lists how often each reason has occurred since the broker's start. */
export function ReasonCounts({ counts }: { counts: ReasonCount[] }) {
  return (
    <Table
      rows={counts}
      rowKey={(row) => row.reason}
      columns={[
        { label: "Reason", kind: "main", cell: (row) => <ReasonCode code={row.reason} /> },
        { label: "Meaning", kind: "wide", cell: (row) => meaning(row.reason) },
        { label: "Count", kind: "number", cell: (row) => count(row.count) },
      ]}
    />
  );
}
