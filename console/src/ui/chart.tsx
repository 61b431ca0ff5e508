// A live chart of values over time.

import { useEffect, useRef } from "preact/hooks";
import UPlot from "uplot";
import "uplot/dist/uPlot.min.css";
import { clock } from "../format";
import { gapMs } from "../rates";
import { theme } from "../theme";
import { Card } from "./basics";

export interface Series {
  label: string;
  values: (number | null)[];
}

interface Props {
  title: string;
  timesMs: number[];
  series: Series[];
  format: (value: number) => string;
}

const height = 150;
/** The time axis spans at least this, so that the first samples do not fill the chart. */
const minSpanMs = 30_000;

function options(host: HTMLElement, lines: number, format: Props["format"]): UPlot.Options {
  const style = getComputedStyle(host);
  const color = (name: string) => style.getPropertyValue(name).trim();
  const axis = { stroke: color("--muted"), font: `11px ${style.fontFamily}`, ticks: { size: 0 } };
  return {
    width: host.clientWidth,
    height,
    ms: 1,
    padding: [8, 16, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false } },
    scales: {
      x: { range: (_, min, max) => [Math.min(min, max - minSpanMs), max] },
      y: { range: (_, _min, max) => [0, Math.max(4, (max ?? 0) * 1.15)] },
    },
    axes: [
      {
        ...axis,
        size: 26,
        space: 90,
        grid: { show: false },
        values: (_, ticks) => ticks.map((ms) => clock(ms)),
      },
      {
        ...axis,
        size: 58,
        grid: { stroke: color("--line"), width: 1 },
        values: (_, ticks) => ticks.map((v) => (Number.isInteger(v) ? format(v) : "")),
      },
    ],
    series: [
      {},
      ...Array.from({ length: lines }, (_, i) => ({
        stroke: color(`--series-${i}`),
        fill: i === 0 ? color("--series-fill") : undefined,
        width: 1.75,
        points: { show: false },
      })),
    ],
  };
}

/** withGaps breaks the lines where samples are missing. */
function withGaps(timesMs: number[], series: Series[]): UPlot.AlignedData {
  const afterGap = (i: number) => (timesMs[i] ?? 0) - (timesMs[i - 1] ?? Infinity) > gapMs;
  return [timesMs, ...series.map(({ values }) => values.map((v, i) => (afterGap(i) ? null : v)))];
}

export function Chart({ title, timesMs, series, format }: Props) {
  const host = useRef<HTMLDivElement>(null);
  const plot = useRef<UPlot | undefined>(undefined);
  const colors = theme.value;
  const lines = series.length;

  useEffect(() => {
    const element = host.current;
    if (!element) return undefined;
    const chart = new UPlot(options(element, lines, format), undefined, element);
    const resize = new ResizeObserver(() => chart.setSize({ width: element.clientWidth, height }));
    resize.observe(element);
    plot.current = chart;
    return () => {
      resize.disconnect();
      chart.destroy();
    };
  }, [colors, lines, format]);
  useEffect(() => plot.current?.setData(withGaps(timesMs, series)));

  // The legend has the values under the pointer, or else the latest.
  const at = plot.current?.cursor.idx ?? -1;
  const legend = series.map(({ label, values }, i) => {
    const value = values.at(at) ?? null;
    return (
      <span key={label} class={`series series-${i}`}>
        {label} <b>{value === null ? "–" : format(value)}</b>
      </span>
    );
  });
  return (
    <Card title={title} tools={<div class="legend">{legend}</div>}>
      <div class="chart" ref={host} role="img" aria-label={`Chart: ${title}`} />
    </Card>
  );
}
