import type { NodeName, WallMs } from '../../../src/common/units.ts';
import { pluginFailureGauge, pluginOfGauge } from '../../../src/state/outputs/withheld-output.ts';
import { causeOf } from '../../../src/state/problems/causes.ts';
import { problemLimits } from '../../../src/state/problems/limits.ts';
import type { Problem, ReportFinding } from '../../../src/state/problems/records.ts';

/**
 * Each processor plugin that fails on the leader has a problem. It ends when the plugin works again, or after a day without
 * a failure. A new leader knows neither until it has called the plugin.
 */
export function findPluginChanges(
  gauges: ReadonlyMap<string, number>,
  open: readonly Problem[],
  server: NodeName,
  nowMs: WallMs,
): readonly ReportFinding[] {
  const isRecent = (atMs: number): boolean => nowMs - atMs < problemLimits.missedRunsMs;
  const known = open.filter(({ cause, isReported }) => isReported && cause.code === 'failed_processor');
  const begun = [...gauges].flatMap(([gauge, failedAt]) => {
    const processor = pluginOfGauge(gauge);
    const isNew = processor !== undefined && !known.some(({ cause }) => cause.key === processor);
    return isNew && isRecent(failedAt * 1_000) ? [causeOf('failed_processor', { processor, server }, processor)] : [];
  });
  const ended = known.filter(({ cause, lastMs }) => {
    const failedAt = gauges.get(pluginFailureGauge(cause.key));
    return !isRecent(failedAt === undefined ? lastMs : failedAt * 1_000);
  });
  return [
    ...begun.map((cause) => ({ cause, isReported: true })),
    ...ended.map(({ cause }) => ({ cause, isReported: false })),
  ];
}
