// Line icons on a grid of 20 by 20.

const circle = (x: number, y: number, r: number) =>
  `M${x - r} ${y}a${r} ${r} 0 1 0 ${2 * r} 0a${r} ${r} 0 1 0 ${-2 * r} 0`;

const paths = {
  network: `${circle(10, 4.5, 2)}${circle(4.5, 15, 2)}${circle(15.5, 15, 2)}M9 6.5l-3.5 6.5M11 6.5l3.5 6.5M6.5 15h7`,
  link: `${circle(4.5, 10, 2)}${circle(15.5, 10, 2)}M6.5 10h7`,
  queue: "M3 6v8M7 6v8M11 6v8M14 10h4M16 8l2 2l-2 2",
  topic: `${circle(10, 10, 1.2)}M6.8 6.8a4.5 4.5 0 0 0 0 6.4M13.2 6.8a4.5 4.5 0 0 1 0 6.4M4.5 4.5a7.8 7.8 0 0 0 0 11M15.5 4.5a7.8 7.8 0 0 1 0 11`,
  plug: "M7.5 3v4M12.5 3v4M5 7h10v2a5 5 0 0 1-10 0zM10 14v3.5",
  bookmark: "M5.5 3.5h9v13l-4.5-3.2l-4.5 3.2z",
  clock: `${circle(10, 10, 7)}M10 6v4l2.5 2`,
  swap: "M4 7h12M13 4l3 3l-3 3M16 13H4M7 10l-3 3l3 3",
  pulse: "M2.5 10h3.5l2-5.5l4 11l2-5.5h3.5",
  trace: `${circle(5, 15, 2)}${circle(15, 5, 2)}M7 15h5.5a2.5 2.5 0 0 0 0-5h-5a2.5 2.5 0 0 1 0-5h5.5`,
  server: "M3.5 4h13v5h-13zM3.5 11h13v5h-13zM6.2 6.5h.1M6.2 13.5h.1",
  help: `${circle(10, 10, 7)}M8 8.2a2 2 0 1 1 3 1.7c-.7.4-1 .8-1 1.4M10 13.8v.1`,
  undo: "M7.5 4L4 7.5L7.5 11M4 7.5h7.5a4.25 4.25 0 0 1 0 8.5H7",
  user: `${circle(10, 7, 3)}M4 16.5a6 5 0 0 1 12 0`,
  search: `${circle(9, 9, 5)}M13 13l4 4`,
  plus: "M10 4.5v11M4.5 10h11",
  minus: "M4.5 10h11",
  fit: "M4 8V4h4M12 4h4v4M16 12v4h-4M8 16H4v-4",
  refresh: "M16 10a6 6 0 1 1-2-4.5M14.5 2.5V6H11",
  close: "M5.5 5.5l9 9M14.5 5.5l-9 9",
  check: "M4.5 10.5l3.5 3.5l7.5-8",
  warning: "M10 3.5l7.5 13h-15zM10 8.5v3.5M10 14.3v.1",
  back: "M12 5l-5 5l5 5",
  next: "M8 5l5 5l-5 5",
  send: "M17 3L3 8.5l6 2.5l2.5 6zM17 3l-8 8",
  pause: "M7.5 5v10M12.5 5v10",
  play: "M6.5 4.5l9 5.5l-9 5.5z",
  trash: "M4 6h12M8 6V3.5h4V6M5.5 6l.7 10.5h7.6l.7-10.5",
  theme: `${circle(10, 10, 7)}M10 3v14M10 7l4.5-2M10 11l6.5-3M10 15l6.5-3`,
  menu: "M3.5 6h13M3.5 10h13M3.5 14h13",
};

export type IconName = keyof typeof paths;

export function Icon({ name }: { name: IconName }) {
  return (
    <svg class="icon" viewBox="0 0 20 20" aria-hidden="true">
      <path d={paths[name]} />
    </svg>
  );
}
