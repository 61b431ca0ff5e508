// The interactive map: its places, its camera, and the mouse and keyboard.

import { signal, useSignal } from "@preact/signals";
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { load, save } from "../storage";
import { Button } from "../ui/basics";
import { type Camera, fit, pan, project, type Size, within, zoom } from "./camera";
import { listen } from "./gestures";
import { isRing } from "./graph";
import type { Folded } from "./groups";
import { arrange, nearest, type Places, type Point, ring } from "./layout";
import { cardScale, Scene, type Selection } from "./scene";

function loadPlaces(): Places {
  try {
    const entries: [string, Point][] = JSON.parse(load("places") || "[]");
    return new Map(entries.filter(([, at]) => Number.isFinite(at.x + at.y)));
  } catch {
    return new Map();
  }
}

/** arranged has the places after the user's last drag. The browser keeps them. */
const arranged = signal(loadPlaces());
/** remembered also has the computed places, including those of brokers that are away. */
let remembered = arranged.peek();

function usePlaces(graph: Folded, aspect: number): Places {
  const dragged = arranged.value;
  const names = JSON.stringify(graph.brokers.map(({ name }) => name));
  return useMemo(() => {
    // In a ring, only a broker that the user has dragged keeps its place when another one joins.
    const known = isRing(graph) ? new Map([...ring(graph, aspect), ...dragged]) : remembered;
    const places = arrange(graph, known, aspect);
    remembered = new Map([...remembered, ...places]);
    return places;
    // oxlint-disable-next-line react/exhaustive-deps -- new figures or a resize must move nothing
  }, [names, dragged]);
}

function setPlaces(places: Places) {
  remembered = places;
  arranged.value = places;
}

const arrows: Record<string, Point> = {
  ArrowLeft: { x: -1, y: 0 },
  ArrowRight: { x: 1, y: 0 },
  ArrowUp: { x: 0, y: -1 },
  ArrowDown: { x: 0, y: 1 },
};

const zoomStep = 1.5;

interface Props {
  graph: Folded;
  selection: Selection;
  onSelect: (what: { broker?: string; link?: string }) => void;
}

function Canvas({ graph, selection, onSelect, frame }: Props & { frame: Size }) {
  const host = useRef<HTMLDivElement>(null);
  const places = usePlaces(graph, frame.width / frame.height);
  // Until the user moves the camera, it shows the whole network.
  const moved = useSignal<Camera | undefined>(undefined);
  const camera = moved.value ?? fit(places, frame);
  const [focused, setFocused] = useState("");
  const first = graph.brokers.find(({ local }) => local) ?? graph.brokers[0];
  const tabStop = places.has(focused) ? focused : (first?.name ?? "");

  // Several events may come between two renderings, so handlers must not use an old camera.
  const latest = useRef({ camera, places, frame });
  latest.current = { camera, places, frame };
  const move = (change: (from: Camera) => Camera) =>
    void (moved.value = change(moved.peek() ?? latest.current.camera));
  const actions = useRef({ move });

  useEffect(() => {
    if (!host.current) return undefined;
    const { move: moveCamera } = actions.current;
    return listen(host.current, {
      zoom: (factor, around) => moveCamera((from) => zoom(from, factor, around)),
      drag(by, broker) {
        const at = broker === undefined ? undefined : remembered.get(broker);
        if (broker === undefined || !at) return moveCamera((from) => pan(from, by));
        const { scale } = latest.current.camera;
        moveCamera((from) => from);
        const to = { x: at.x + by.x / scale, y: at.y + by.y / scale };
        return setPlaces(new Map(remembered).set(broker, to));
      },
      dragEnded(broker) {
        if (broker !== undefined) save("places", JSON.stringify([...latest.current.places]));
      },
    });
  }, []);

  // A broker that was chosen from a list is brought into view.
  useEffect(() => {
    const now = latest.current;
    const at = now.places.get(selection.broker);
    if (!at) return;
    const seen = within(now.frame, project(now.camera, now.frame, at), -40);
    if (!seen || now.camera.scale < cardScale / 4) {
      actions.current.move(({ scale }) => ({ ...at, scale: Math.max(scale, 0.75) }));
    }
  }, [selection.broker]);

  useLayoutEffect(() => {
    if (focused) host.current?.querySelector<SVGElement>('[data-broker][tabindex="0"]')?.focus();
  }, [focused]);

  function step(direction: Point) {
    const name = nearest(places, places.get(tabStop) ?? camera, direction);
    const at = places.get(name ?? "");
    if (name === undefined || !at) return;
    setFocused(name);
    if (!within(frame, project(camera, frame, at), -60)) move(({ scale }) => ({ ...at, scale }));
  }

  const showAll = () => void (moved.value = undefined);
  const keys: Record<string, () => void> = {
    Enter: () => onSelect({ broker: tabStop }),
    " ": () => onSelect({ broker: tabStop }),
    Escape: () => onSelect({}),
    "+": () => move((from) => zoom(from, zoomStep)),
    "=": () => move((from) => zoom(from, zoomStep)),
    "-": () => move((from) => zoom(from, 1 / zoomStep)),
    "0": showAll,
  };

  function onKeyDown(event: KeyboardEvent) {
    if (event.ctrlKey || event.metaKey || event.altKey) return;
    const [direction, action] = [arrows[event.key], keys[event.key]];
    if (direction || action) event.preventDefault();
    if (direction) step(direction);
    action?.();
  }

  function onClick({ target }: MouseEvent) {
    if (!(target instanceof SVGElement)) return;
    const { broker, link } = target.closest<SVGElement>("[data-broker],[data-link]")?.dataset ?? {};
    if (broker !== undefined) setFocused(broker);
    onSelect({ broker, link });
  }

  function rearrange() {
    setPlaces(new Map());
    save("places", "");
    showAll();
  }

  return (
    <>
      <div class="canvas" ref={host}>
        <svg
          role="application"
          aria-label="Network map. Arrow keys move between brokers, Enter selects one, plus and minus zoom."
          onKeyDown={onKeyDown}
          onClick={onClick}
        >
          <Scene {...{ graph, places, camera, frame, selection, tabStop }} />
        </svg>
      </div>
      <div class="map-tools">
        <Button icon="plus" label="Zoom in" onClick={() => keys["+"]?.()} />
        <Button icon="minus" label="Zoom out" onClick={() => keys["-"]?.()} />
        <Button icon="fit" label="Show the whole network" onClick={showAll} />
        <Button icon="refresh" label="Arrange the brokers anew" onClick={rearrange} />
      </div>
    </>
  );
}

export function NetworkMap(props: Props) {
  const host = useRef<HTMLDivElement>(null);
  const [frame, setFrame] = useState<Size>();
  useEffect(() => {
    const resize = new ResizeObserver(([entry]) => {
      const { width = 0, height = 0 } = entry?.contentRect ?? {};
      if (width && height) setFrame({ width, height });
    });
    if (host.current) resize.observe(host.current);
    return () => resize.disconnect();
  }, []);
  return (
    <div class="map" ref={host}>
      {frame && props.graph.brokers.length > 0 && <Canvas {...props} frame={frame} />}
    </div>
  );
}
