// What needs attention, as the broker has judged it. The console judges nothing itself.

import type { Attention } from "../api/schema";
import { Badge, type Tone } from "./basics";
import { ReasonCode } from "./reasons";

export function toneOf(severity: string | undefined): Tone {
  if (severity === "critical") return "bad";
  if (severity === "warning") return "warn";
  return severity ? "plain" : "good";
}

/** worstOf returns the severity of a broker's worst finding that is more than a notice, or "". */
export function worstOf(attention: Pick<Attention, "critical" | "warnings"> | undefined): string {
  if (attention?.critical) return "critical";
  return attention?.warnings ? "warning" : "";
}

/** AttentionBadge marks a row of a list that has a finding, with its reason code if it has one. */
export function AttentionBadge({ severity, code }: { severity?: string; code?: string }) {
  if (!severity) return null;
  if (code) return <ReasonCode code={code} tone={toneOf(severity)} />;
  return (
    <Badge tone={toneOf(severity)}>{severity === "notice" ? "waits" : "needs attention"}</Badge>
  );
}
