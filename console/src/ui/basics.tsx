// The small building blocks of all pages.

import type { ComponentChildren } from "preact";
import { useEffect } from "preact/hooks";
import { brokerName, mayChange } from "../api/live";
import { type Result, useAskedBroker } from "../api/query";
import { count, printable, rate, sentence, shortName } from "../format";
import { destinationHref, href } from "../route";
import { Icon, type IconName } from "./icon";

export type Tone = "good" | "warn" | "bad" | "plain";

export interface Children {
  children?: ComponentChildren;
}

/** Name shows a text that a client has chosen. */
export function Name({ text, mono }: { text: string; mono?: boolean }) {
  return <bdi class={mono ? "name mono" : "name"}>{printable(text)}</bdi>;
}

export const none = <span class="faint">–</span>;

/** Count fades a zero, so that the other numbers of a table stand out. */
export function Count({ n }: { n: number }) {
  return <span class={n ? undefined : "faint"}>{count(n)}</span>;
}

/** Rate is messages a second, with a faded zero. */
export function Rate({ of }: { of: number }) {
  return <span class={of ? undefined : "faint"}>{rate(of)}</span>;
}

export function Badge({ tone = "plain", children }: Children & { tone?: Tone }) {
  return <span class={`badge ${tone}`}>{children}</span>;
}

/** DestinationLink links to a queue or topic. A pattern or a list has no page. */
export function DestinationLink({ name }: { name: string }) {
  const text = <Name text={shortName(name)} />;
  return /[,*]|(^|[./])>$/.test(name) ? text : <a href={destinationHref(name)}>{text}</a>;
}

interface ClientLinkProps {
  clientId: string;
  broker?: string;
  text?: string;
}

export function ClientLink({ clientId, broker, text = clientId }: ClientLinkProps) {
  const asked = useAskedBroker();
  if (!clientId) return none;
  return (
    <a href={href("connection", { clientId, at: broker ?? asked })}>
      <Name text={text} />
    </a>
  );
}

interface ButtonProps extends Children {
  onClick: () => void;
  icon?: IconName;
  kind?: "primary" | "danger" | "quiet";
  /** label names a button that has no text. */
  label?: string;
  disabled?: boolean;
}

export function Button({ icon, kind, label, children, ...rest }: ButtonProps) {
  const classes = `button ${kind ?? ""} ${children ? "" : "square"}`;
  return (
    <button type="button" class={classes} aria-label={label} title={label} {...rest}>
      {icon && <Icon name={icon} />}
      {children}
    </button>
  );
}

/** Action is a button that changes the broker. By default only an administrator sees it. */
export function Action({
  allowed = mayChange.value,
  ...props
}: ButtonProps & { allowed?: boolean }) {
  return allowed ? <Button {...props} /> : null;
}

interface HeaderProps extends Children {
  title: string;
  /** beside is a control that follows the title on its line. */
  beside?: ComponentChildren;
  about?: ComponentChildren;
  parent?: { label: string; href: string };
}

/** PageHeader has the page's title, also for the browser's tab. Its children are actions. */
export function PageHeader({ title, beside, about, parent, children }: HeaderProps) {
  const tab = [printable(title), brokerName.value, "Hopwire"].filter(Boolean).join(" · ");
  useEffect(() => void (document.title = tab), [tab]);
  return (
    <header class="page-header">
      <div>
        {parent && (
          <a class="parent" href={parent.href}>
            <Icon name="back" />
            <Name text={parent.label} />
          </a>
        )}
        <div class="title">
          <h1>
            <Name text={title} />
          </h1>
          {beside}
        </div>
        {about && <p class="about">{about}</p>}
      </div>
      <div class="actions">{children}</div>
    </header>
  );
}

export function Card(props: Children & { title?: string; tools?: ComponentChildren }) {
  return (
    <section class="card" aria-label={props.title}>
      {(props.title || props.tools) && (
        <header>
          {props.title && <h2>{props.title}</h2>}
          {props.tools}
        </header>
      )}
      {props.children}
    </section>
  );
}

export function Stat(props: Children & { label: string; value: string; tone?: Tone }) {
  return (
    <div class={`stat ${props.tone ?? ""}`}>
      <dt>{props.label}</dt>
      <dd class="value">{props.value}</dd>
      {props.children && <dd class="note">{props.children}</dd>}
    </div>
  );
}

/** Facts lists labelled values, leaving out those that are "" or undefined. */
export function Facts({ of }: { of: Record<string, ComponentChildren> }) {
  return (
    <dl class="facts">
      {Object.entries(of)
        .filter(([, value]) => value)
        .map(([label, value]) => (
          <div key={label}>
            <dt>{label}</dt>
            <dd>{typeof value === "string" ? <Name text={value} /> : value}</dd>
          </div>
        ))}
    </dl>
  );
}

export function Empty({ icon, title, children }: Children & { icon: IconName; title: string }) {
  return (
    <div class="empty">
      <Icon name={icon} />
      <strong>{title}</strong>
      {children && <p>{children}</p>}
    </div>
  );
}

export function Notice({ tone, children }: Children & { tone: Tone }) {
  return (
    <div class={`notice ${tone}`} role={tone === "bad" ? "alert" : "status"}>
      <Icon name={tone === "good" ? "check" : tone === "plain" ? "help" : "warning"} />
      <div>{children}</div>
    </div>
  );
}

export const loading = (
  <div class="loading" role="status" aria-label="Loading">
    <i />
    <i />
    <i />
  </div>
);

/** Loaded renders the data of a query, or else its error or a placeholder. */
export function Loaded<Data>(props: {
  result: Result<Data>;
  children: (data: Data) => ComponentChildren;
}) {
  const { data, error } = props.result;
  if (data !== undefined) return <>{props.children(data)}</>;
  return error ? <Notice tone="bad">{sentence(error.message)}</Notice> : loading;
}
