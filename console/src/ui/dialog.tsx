// Modal dialogs for actions, and the toasts that report their results.

import { signal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { permissionChanges } from "../api/access";
import { asApiError } from "../api/client";
import { PartlyDone, Unfinished } from "../api/coverage";
import { refresh } from "../api/query";
import { printable, sentence } from "../format";
import { Button, Notice, type Tone } from "./basics";
import { Gaps } from "./view";

/** Job is the running action of a dialog. */
export interface Job {
  /** field returns the value of a form field. */
  field: (name: string) => string;
  form: FormData;
  /** signal is aborted when the user stops the action. */
  signal: AbortSignal;
  progress: (fraction: number, text: string) => void;
}

interface Question {
  title: string;
  body: ComponentChildren;
  /** Without confirm, the dialog only says why the action is not possible. */
  confirm?: string;
  danger?: boolean;
  /** stopped says what holds if the user closes the dialog while the action runs. */
  stopped?: string;
  /** canContinue keeps the dialog open after a stop, because run may then throw Unfinished. */
  canContinue?: boolean;
  /** run does the action, and returns the line that reports it. After Unfinished, it continues. */
  run: (job: Job) => Promise<string>;
  /** dryRun changes nothing, and returns the line that says what run would do. */
  dryRun?: (job: Job) => Promise<string>;
}

const question = signal<Question>();
const toasts = signal<{ id: number; tone: Tone; text: string }[]>([]);
const toastMs = 8000;
let lastToast = 0;

/** ask opens a dialog. It stays open, with the error, if the action fails. */
export function ask(next: Question) {
  question.value = next;
}

export function toast(tone: Tone, text: string) {
  const id = ++lastToast;
  toasts.value = [...toasts.value.slice(-2), { id, tone, text }];
  setTimeout(() => (toasts.value = toasts.value.filter((t) => t.id !== id)), toastMs);
}

/** partlyDone has a dialog, because a toast that fades could leave the operator unaware. */
const partlyDone = signal<PartlyDone>();

/** act runs an action that needs no confirmation. The report is the line about its success. */
export function act<Result>(
  action: Promise<Result>,
  report: string | ((of: Result) => string),
  reloads: "always" | "onFailure" = "always",
) {
  action
    .then((result) => toast("good", typeof report === "string" ? report : report(result)))
    .catch((cause) => {
      if (cause instanceof PartlyDone) partlyDone.value = cause;
      else toast("bad", sentence(asApiError(cause).message));
      if (reloads === "onFailure") refresh();
    })
    .finally(() => reloads === "always" && refresh());
}

/** PartlyDoneDialog offers no second attempt, because that would copy some messages twice. */
function PartlyDoneDialog({ of }: { of: PartlyDone }) {
  const dialog = useRef<HTMLDialogElement>(null);
  useEffect(() => dialog.current?.showModal(), []);
  return (
    <dialog
      ref={dialog}
      aria-labelledby="partly-title"
      onClose={() => (partlyDone.value = undefined)}
    >
      <form>
        <h2 id="partly-title">The action is incomplete</h2>
        <p>{printable(of.message)}</p>
        <Notice tone="warn">
          <Gaps of={of.gaps} />
        </Notice>
        <footer>
          <Button onClick={() => dialog.current?.close()}>Close</Button>
        </footer>
      </form>
    </dialog>
  );
}

const dismiss = () => (question.value = undefined);

/** unfoldLogin shows the fields for a client's login, if the dialog has them. */
function unfoldLogin(dialog: HTMLDialogElement | null) {
  const fields = dialog?.querySelector<HTMLDetailsElement>("details.login");
  if (!fields) return;
  fields.open = true;
  fields.querySelector("input")?.focus();
}

function Dialog({ title, body, confirm, danger, stopped, canContinue, run, dryRun }: Question) {
  const dialog = useRef<HTMLDialogElement>(null);
  const [running, setRunning] = useState<AbortController>();
  const [progress, setProgress] = useState<{ fraction: number; text: string }>();
  const [error, setError] = useState("");
  const [forecast, setForecast] = useState("");
  const [unfinished, setUnfinished] = useState<Unfinished>();
  useEffect(() => dialog.current?.showModal(), []);

  // A question is about the page behind it, and about the permissions with which that was read.
  const hasBegun = !!running || !!unfinished;
  useEffect(() => {
    if (hasBegun) return undefined;
    const close = () => dialog.current?.close();
    const asked = permissionChanges.peek();
    addEventListener("hashchange", close);
    const unsubscribe = permissionChanges.subscribe((n) => n !== asked && close());
    return () => {
      removeEventListener("hashchange", close);
      unsubscribe();
    };
  }, [hasBegun]);

  function cancel() {
    if (running && canContinue) running.abort();
    else dialog.current?.close();
  }

  async function runAndClose(job: Job) {
    toast("good", await run(job));
    dialog.current?.close();
  }

  function tryOut() {
    const form = dialog.current?.querySelector("form");
    if (!dryRun || running || !form?.reportValidity()) return;
    void submit(new FormData(form), async (job) => setForecast(await dryRun(job)));
  }

  async function submit(form: FormData, work: (job: Job) => Promise<void>) {
    const stop = new AbortController();
    setRunning(stop);
    setError("");
    setForecast("");
    try {
      await work({
        form,
        field: (name) => String(form.get(name) ?? ""),
        signal: stop.signal,
        progress: (fraction, text) => setProgress({ fraction, text }),
      });
    } catch (cause) {
      if (cause instanceof Unfinished) {
        if (dialog.current?.open) setUnfinished(cause);
        else toast("warn", cause.message);
      } else if (cause instanceof PartlyDone) {
        dialog.current?.close();
        partlyDone.value = cause;
      } else if (stop.signal.aborted) {
        toast("warn", stopped ?? "Stopped. What was already done is not undone.");
      } else {
        const { message, status } = asApiError(cause);
        setError(sentence(message));
        setUnfinished(undefined);
        if (status === 403) unfoldLogin(dialog.current);
      }
    }
    setRunning(undefined);
    setProgress(undefined);
    refresh();
  }

  return (
    <dialog
      ref={dialog}
      aria-labelledby="dialog-title"
      onCancel={(event) => {
        event.preventDefault();
        cancel();
      }}
      onClose={() => {
        running?.abort();
        dismiss();
      }}
    >
      <form
        onSubmit={(event) => {
          event.preventDefault();
          if (confirm && !running) void submit(new FormData(event.currentTarget), runAndClose);
        }}
      >
        <h2 id="dialog-title">{printable(title)}</h2>
        <fieldset disabled={!!unfinished}>{body}</fieldset>
        {unfinished && !running && (
          <Notice tone="warn">
            <strong>{printable(unfinished.message)}</strong>
            <Gaps of={unfinished.gaps} />
          </Notice>
        )}
        {error && <Notice tone="bad">{error}</Notice>}
        {forecast && <Notice tone="good">{printable(forecast)}</Notice>}
        {progress && (
          <label class="field">
            {progress.text}
            <progress value={progress.fraction} />
          </label>
        )}
        <footer>
          <Button onClick={cancel}>
            {running ? "Stop" : unfinished || !confirm ? "Close" : "Cancel"}
          </Button>
          {dryRun && !unfinished && <Button onClick={tryOut}>Dry run</Button>}
          {confirm && (
            <button class={`button primary ${danger ? "danger" : ""}`} aria-disabled={!!running}>
              {unfinished ? "Continue" : confirm}
            </button>
          )}
        </footer>
      </form>
    </dialog>
  );
}

export function Overlays() {
  return (
    <>
      {question.value && <Dialog {...question.value} />}
      {partlyDone.value && <PartlyDoneDialog of={partlyDone.value} />}
      <div class="toasts" aria-live="polite">
        {toasts.value.map(({ id, tone, text }) => (
          <Notice key={id} tone={tone}>
            {printable(text)}
          </Notice>
        ))}
      </div>
    </>
  );
}

interface FieldProps {
  label: string;
  name: string;
  placeholder?: string;
  defaultValue?: string;
  required?: boolean;
}

export function Field({ label, ...input }: FieldProps & { list?: string }) {
  return (
    <label class="field">
      {label}
      <input type="text" autocomplete="off" spellcheck={false} {...input} />
    </label>
  );
}

export function NumberField({
  label,
  ...input
}: FieldProps & { min: number; max?: number; step?: "any" }) {
  return (
    <label class="field">
      {label}
      <input type="number" {...input} />
    </label>
  );
}
