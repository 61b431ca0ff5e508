// Turns pointer and wheel events into drags and zooms.

import type { Point } from "./layout";

export interface Gestures {
  /** drag has the broker on which the drag began, or undefined for the background. */
  drag(by: Point, broker: string | undefined): void;
  dragEnded(broker: string | undefined): void;
  /** around is relative to the middle of the element. */
  zoom(factor: number, around: Point): void;
}

/** A pointer that moves less than this many pixels still clicks. */
const clickSlack = 4;

const distance = (p: Point, q: Point) => Math.hypot(p.x - q.x, p.y - q.y);

/** listen reports an element's gestures until the returned function is called. */
export function listen(element: HTMLElement, on: Gestures): () => void {
  const stopped = new AbortController();
  const options = { signal: stopped.signal, passive: false };
  const pointers = new Map<number, Point>();
  let broker: string | undefined;
  let dragging = false;

  const position = (event: MouseEvent): Point => {
    const { left, top, width, height } = element.getBoundingClientRect();
    return { x: event.clientX - left - width / 2, y: event.clientY - top - height / 2 };
  };
  const down = (event: PointerEvent) => {
    if (event.button !== 0 || !(event.target instanceof SVGElement)) return;
    pointers.set(event.pointerId, position(event));
    broker = event.target.closest<SVGElement>("[data-broker]")?.dataset.broker;
  };
  const move = (event: PointerEvent) => {
    const [from, to] = [pointers.get(event.pointerId), position(event)];
    if (!from || (!dragging && distance(from, to) < clickSlack)) return;
    dragging = true;
    // With the capture, the click that ends a drag goes to the element and selects nothing.
    element.setPointerCapture(event.pointerId);
    pointers.set(event.pointerId, to);
    const other = [...pointers].find(([id]) => id !== event.pointerId)?.[1];
    if (other) on.zoom(distance(to, other) / Math.max(distance(from, other), 1), other);
    else on.drag({ x: to.x - from.x, y: to.y - from.y }, broker);
  };
  const up = (event: PointerEvent) => {
    pointers.delete(event.pointerId);
    if (!dragging || pointers.size > 0) return;
    dragging = false;
    on.dragEnded(broker);
  };
  const wheel = (event: WheelEvent) => {
    event.preventDefault();
    // A pinch on a touchpad arrives as small steps of the wheel with the control key.
    const speed = event.deltaMode ? 0.05 : event.ctrlKey ? 0.01 : 0.002;
    on.zoom(Math.exp(-event.deltaY * speed), position(event));
  };

  element.addEventListener("pointerdown", down, options);
  element.addEventListener("pointermove", move, options);
  element.addEventListener("wheel", wheel, options);
  addEventListener("pointerup", up, options);
  addEventListener("pointercancel", up, options);
  return () => stopped.abort();
}
