// Times as people type them. The commands read the same forms (ParseTime in package command).

import { dateTime } from "./format";

const unitMs: Record<string, number> = { s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 };
const agePart = /(\d+(?:\.\d+)?) ?(seconds?|secs?|minutes?|mins?|hours?|hrs?|days?|[smhd]) ?/gy;

/** parseAge reads "90 minutes ago" or "1h30m". */
function parseAge(typed: string): number | undefined {
  const text = typed.replace(/ ago$/, "").replace(/^-/, "");
  const parts = [...text.matchAll(agePart)];
  if (parts.length === 0 || parts.map(([part]) => part).join("") !== text) return undefined;
  return parts.reduce((ms, [, n, unit = ""]) => ms + Number(n) * (unitMs[unit.charAt(0)] ?? 0), 0);
}

/** dayAndClock has no form like 5/1/2027, whose meaning differs between countries. */
const dayAndClock =
  /^(?:(today|yesterday|\d{4}[-/]\d\d?[-/]\d\d?|\d\d?\.\d\d?\.\d{4})(?:,? |t|$))?(\d[\d:.,]* ?(?:am|pm)?)? ?(z|utc|[+-]\d\d(?::?\d\d)?)?$/;

/** parseDay returns the start of a day as if its zone were UTC. today is such a time too. */
function parseDay(text: string, today: Date): number | undefined {
  if (["", "today", "yesterday"].includes(text)) {
    const day = today.getUTCDate() - (text === "yesterday" ? 1 : 0);
    return Date.UTC(today.getUTCFullYear(), today.getUTCMonth(), day);
  }
  const numbers = text.split(/[-/.]/).map(Number);
  const [year = 0, month = 0, day = 0] = text.includes(".") ? numbers.toReversed() : numbers;
  const start = new Date(Date.UTC(year, month - 1, day));
  return start.getUTCFullYear() === year && start.getUTCMonth() === month - 1
    ? start.getTime()
    : undefined;
}

/** parseClock returns the time since midnight. */
function parseClock(text: string): number | undefined {
  if (!text) return 0;
  const [, hourText, minute, second = "0", half] =
    /^(\d\d?)(?::(\d\d)(?::(\d\d(?:[.,]\d+)?))?)? ?(am|pm)?$/.exec(text) ?? [];
  const [hour, seconds] = [Number(hourText), Number(second.replace(",", "."))];
  if (!(minute || half) || hour > (half ? 12 : 23) || Number(minute) > 59 || seconds >= 60) {
    return undefined;
  }
  const hours = half ? (hour % 12) + (half === "pm" ? 12 : 0) : hour;
  return Math.round(((hours * 60 + Number(minute ?? 0)) * 60 + seconds) * 1000);
}

function offsetOf(zone: string): number {
  const [, sign, hours = 0, minutes = 0] = /^([+-])(\d\d):?(\d\d)?$/.exec(zone) ?? [];
  return (sign === "-" ? -1 : 1) * (Number(hours) * 60 + Number(minutes)) * 60_000;
}

function parseDayAndClock(text: string, nowMs: number): number | undefined {
  const [, dayText = "", clockText = "", zone] = dayAndClock.exec(text) ?? [];
  if (!dayText && !clockText) return undefined;
  const offsetMs = zone ? offsetOf(zone) : -new Date(nowMs).getTimezoneOffset() * 60_000;
  const day = parseDay(dayText, new Date(nowMs + offsetMs));
  const sinceMidnight = parseClock(clockText.trim());
  if (day === undefined || sinceMidnight === undefined) return undefined;
  if (zone) return day + sinceMidnight - offsetMs;
  // Without its Z, the text is a local time, with the offset that holds on that day.
  return Date.parse(new Date(day + sinceMidnight).toISOString().slice(0, -1));
}

/**
 * parseTime reads an age such as "2h" or "10 minutes ago", a day, a time of day or both, or the
 * seconds or milliseconds since 1970. The default zone is the browser's.
 */
export function parseTime(typed: string, nowMs: number): number | undefined {
  const text = typed.trim().toLowerCase().replace(/\s+/g, " ");
  if (text === "now") return nowMs;
  if (/^\d{10}$/.test(text)) return Number(text) * 1000;
  if (/^\d{13}$/.test(text)) return Number(text);
  const ageMs = parseAge(text);
  if (ageMs === undefined) return parseDayAndClock(text, nowMs);
  return ageMs <= nowMs ? Math.floor((nowMs - ageMs) / 1000) * 1000 : undefined;
}

/** timeText returns a text that parseTime reads as the same time, whenever it is read. */
export function timeText(ms: number): string {
  const fraction = ms % 1000 > 0 ? (ms % 1000).toString().padStart(3, "0") : "";
  const local = fraction ? `${dateTime(ms)}.${fraction}` : dateTime(ms).replace(/:00$/, "");
  // When the clocks go back, one local hour comes twice.
  return parseTime(local, ms) === ms ? local : new Date(ms).toISOString();
}
