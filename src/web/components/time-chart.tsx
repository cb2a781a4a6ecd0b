import { type PointerEvent, type ReactNode, useRef, useState } from 'react';
import { type Period, TimeAxis } from './time-axis.tsx';

interface Props {
  /** Describes the chart for screen readers. */
  readonly label: string;
  /** Size of the drawing. It is scaled to the width of the page. */
  readonly width: number;
  readonly height: number;
  /** The times at which a selection can begin or end. The chart shows the period from the first to the last one. */
  readonly edgesMs: readonly number[];
  readonly selected: Period | null;
  readonly onSelect: (period: Period) => void;
  /** Called while the user is dragging, and with null at the end. */
  readonly onDrag?: (period: Period | null) => void;
  /** Labels and marks outside the drawing. */
  readonly scale: ReactNode;
  readonly children: ReactNode;
}

/** A chart with a time axis. Dragging selects a part of the period. */
export function TimeChart(props: Props) {
  const { label, width, height, edgesMs, selected, onSelect, onDrag = () => undefined, scale, children } = props;
  const begun = useRef<number | null>(null);
  const [dragged, setDragged] = useState<Period | null>(null);
  const [fromMs = 0] = edgesMs;
  const toMs = edgesMs.at(-1) ?? fromMs;
  const show = (period: Period | null): void => {
    setDragged(period);
    onDrag(period);
  };
  const drag = (event: PointerEvent<SVGSVGElement>, isFirst: boolean): void => {
    const { left, width: shownWidth } = event.currentTarget.getBoundingClientRect();
    const atMs = fromMs + ((event.clientX - left) / shownWidth) * (toMs - fromMs);
    const at = Math.max(
      0,
      Math.min(
        edgesMs.length - 2,
        edgesMs.findLastIndex((edgeMs) => edgeMs <= atMs),
      ),
    );
    if (isFirst) begun.current = at;
    if (begun.current === null) return;
    const [first, last] = [Math.min(begun.current, at), Math.max(begun.current, at)];
    show({ fromMs: edgesMs[first] ?? fromMs, toMs: edgesMs[last + 1] ?? toMs });
  };
  const finish = (): void => {
    begun.current = null;
    show(null);
  };
  const range = dragged ?? selected;
  const partOf = (atMs: number): number => (atMs - fromMs) / (toMs - fromMs);
  return (
    <div className="chart">
      <svg
        viewBox={`0 0 ${width} ${height}`}
        style={{ height }}
        preserveAspectRatio="none"
        role="img"
        aria-label={label}
        onPointerDown={(event) => {
          event.currentTarget.setPointerCapture(event.pointerId);
          drag(event, true);
        }}
        onPointerMove={(event) => drag(event, false)}
        onPointerUp={() => {
          if (dragged !== null) onSelect(dragged);
          finish();
        }}
        // On a touch screen, this event occurs when the user scrolls the page.
        onPointerCancel={finish}
      >
        {children}
      </svg>
      {scale}
      {range !== null && (
        <div className="range" style={{ '--from': partOf(range.fromMs), '--to': partOf(range.toMs) } as object} />
      )}
      <TimeAxis fromMs={fromMs} toMs={toMs} />
    </div>
  );
}

const hourMs = 3_600_000;

/** The start of each hour in the period, and its end. */
export const hoursIn = ({ fromMs, toMs }: Period): readonly number[] =>
  Array.from({ length: Math.round((toMs - fromMs) / hourMs) + 1 }, (_, hour) => fromMs + hour * hourMs);

/** Reserves the height of a chart while it is loading, so that the content below it doesn't move. */
export const LoadingChart = ({ height }: { readonly height: number }) => (
  <div className="panel" aria-hidden="true">
    <div className="section-head" />
    <div className="chart" style={{ height: height + axisHeight }} />
  </div>
);

const axisHeight = 21;
