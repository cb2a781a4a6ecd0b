interface Props {
  /** The time of each bar, oldest first. */
  readonly labels: readonly string[];
  /** Number of bars that fit into the chart, which is filled from the right. */
  readonly places: number;
}

/** Labels the first and the last bar of a chart, and the middle one if the chart is full. */
export function BarDates({ labels, places }: Props) {
  const first = labels[0];
  const middle = labels[Math.floor(labels.length / 2)];
  const last = labels.at(-1);
  return (
    <div className="bar-dates" style={{ width: `${(100 * labels.length) / places}%` }}>
      {first !== last && <span>{first}</span>}
      {labels.length >= places && middle !== first && middle !== last && <span>{middle}</span>}
      <span>{last}</span>
    </div>
  );
}
