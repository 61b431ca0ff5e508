// Numbers, times and names as the console shows them.

import type { Body, Origin } from "./api/schema";

const whole = new Intl.NumberFormat("en-US", { maximumFractionDigits: 0 });
const short = new Intl.NumberFormat("en-US", { notation: "compact", maximumSignificantDigits: 3 });

export const count = (n: number) => whole.format(n);

export const compact = (n: number) => (n < 10_000 ? count(n) : short.format(n));

export function plural(n: number, noun: string): string {
  return `${count(n)} ${noun}${n === 1 ? "" : "s"}`;
}

export function rate(perSecond: number): string {
  return (perSecond > 0 && perSecond < 9.95 ? perSecond.toFixed(1) : compact(perSecond)) + "/s";
}

export function bytes(n: number): string {
  const units = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];
  // What would be rounded to 1024 gets the next unit.
  const power = Math.min(Math.floor(Math.log2(Math.max(n * 1.0005, 1)) / 10), units.length - 1);
  const value = n / 1024 ** power;
  return `${value.toFixed(power > 0 && value < 10 ? 1 : 0)} ${units[power]}`;
}

export function duration(ms: number): string {
  const seconds = Math.floor(ms / 1000);
  const minutes = Math.floor(seconds / 60);
  const hours = Math.floor(minutes / 60);
  if (seconds < 1) return `${Math.max(0, Math.round(ms))} ms`;
  if (minutes < 1) return `${seconds} s`;
  if (hours < 1) return `${minutes} min`;
  if (hours < 48) return minutes % 60 ? `${hours} h ${minutes % 60} min` : `${hours} h`;
  return `${count(Math.floor(hours / 24))} days`;
}

/** exactDuration leaves nothing out, for a time that the user has set. */
export function exactDuration(ms: number): string {
  const units = Object.entries({ h: 3_600_000, min: 60_000, s: 1000 });
  const [unit, size] = units.find(([, each]) => ms % each === 0) ?? ["ms", 1];
  return `${count(ms / size)} ${unit}`;
}

const pad = (n: number, width = 2) => String(n).padStart(width, "0");

/** clock is the local time of day. */
export function clock(ms: number, withMillis = false): string {
  const t = new Date(ms);
  const time = `${pad(t.getHours())}:${pad(t.getMinutes())}:${pad(t.getSeconds())}`;
  return withMillis ? `${time}.${pad(t.getMilliseconds(), 3)}` : time;
}

/** dateTime is the local date and time. A producer can set a time that no Date can hold. */
export function dateTime(ms: number): string {
  const t = new Date(ms);
  if (Number.isNaN(t.getTime())) return `${ms} ms`;
  return `${t.getFullYear()}-${pad(t.getMonth() + 1)}-${pad(t.getDate())} ${clock(ms)}`;
}

export const isTopic = (name: string) => /^(temp-)?topic:\/\//.test(name);

/** physicalName removes queue:// or topic://. */
export const physicalName = (name: string) => name.replace(/^(temp-)?(queue|topic):\/\//, "");

/** shortName removes only queue://, the default kind. */
export const shortName = (name: string) => name.replace(/^queue:\/\//, "");

/** respell reads STOMP's prefixes as the commands do: /topic/a is topic://a. */
export const respell = (typed: string) => typed.trim().replace(/^\/(queue|topic)\//, "$1://");

/** describeOrigin names the queue or the durable subscription in which a dead letter has failed. */
export function describeOrigin({ destination, subscription, clientId }: Origin): string {
  const name = shortName(destination);
  return subscription ? `subscription ${subscription} of ${clientId} on ${name}` : name;
}

/** isDeadLetterQueue goes by the names of ActiveMQ's two dead letter strategies. */
export const isDeadLetterQueue = (name: string) => /(^|\.)DLQ(\.|$)/.test(physicalName(name));

/** printable spells out control characters and those that reorder text, so no name can hide. */
export function printable(text: string): string {
  return text.replace(
    /[\p{Cc}\p{Bidi_Control}]/gu,
    (c) => "\\u" + c.charCodeAt(0).toString(16).padStart(4, "0"),
  );
}

/** sentence capitalizes one of the broker's lines and ends it with a full stop. */
export function sentence(line: string): string {
  const text = line.replace(/^[a-z]+(?=[ ,])/, (w) => w.charAt(0).toUpperCase() + w.slice(1));
  return /[.?!]$/.test(text) ? text : text + ".";
}

/** words turns RUNNING or deadLettered into lower-case words. */
export function words(code: string): string {
  return code
    .replace(/([a-z])([A-Z])/g, "$1 $2")
    .replaceAll("_", " ")
    .toLowerCase();
}

/** hexDump shows bytes as offset, hexadecimal and ASCII, 16 to a line. */
export function hexDump(base64: string): string {
  const data = atob(base64);
  const lines = [];
  for (let at = 0; at < data.length; at += 16) {
    const row = data.slice(at, at + 16);
    const hex = Array.from(row, (c) => c.charCodeAt(0).toString(16).padStart(2, "0")).join(" ");
    const ascii = row.replace(/[^ -~]/g, ".");
    lines.push(`${at.toString(16).padStart(6, "0")}  ${hex.padEnd(47)}  ${ascii}`);
  }
  return lines.join("\n");
}

/** textOf returns a body as text, if it is one. Most from MQTT, STOMP and AMQP are bytes in UTF-8. */
export function textOf(body: Body): string | undefined {
  if (body.type !== "bytes" || !body.bytes) return body.text;
  const data = Uint8Array.from(atob(body.bytes), (c) => c.charCodeAt(0));
  if (data.includes(0)) return undefined;
  try {
    // A truncated body may end within a character.
    return new TextDecoder("utf-8", { fatal: true }).decode(data, { stream: !!body.truncated });
  } catch {
    return undefined;
  }
}

/**
 * indentJson indents a JSON object or array, and returns undefined for any other text. It keeps
 * every token as written, because parsing would round large numbers.
 */
export function indentJson(text: string): string | undefined {
  try {
    if (!/^\s*[[{]/.test(text) || !JSON.parse(text)) return undefined;
  } catch {
    return undefined;
  }
  let depth = 0;
  const newline = () => "\n" + "  ".repeat(Math.min(depth, 40));
  return text.replace(/"(?:[^"\\]|\\.)*"|\{\s*\}|\[\s*\]|[{}[\],:]|\s+/g, (token) => {
    if (token === "{" || token === "[") depth++;
    if (token === "}" || token === "]") depth--;
    if (["{", "[", ","].includes(token)) return token + newline();
    if (["}", "]"].includes(token)) return newline() + token;
    return token === ":" ? ": " : token.trim();
  });
}
