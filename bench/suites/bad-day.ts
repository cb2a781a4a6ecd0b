import { join } from 'node:path';
import type { Report } from '../bad-day/figures.ts';
import { type LargeCluster, startEnded, startLargeCluster } from '../bad-day/large-cluster.ts';
import { backlogOf, parts } from '../bad-day/parts.ts';
import { Profiler } from '../bad-day/profiler.ts';
import type { ComparisonOptions } from '../frame/options.ts';
import { type Findings, isMet, type Reading } from '../frame/reading.ts';
import type { Experiment, Suite } from '../frame/suite.ts';
import { oursText, targetText, verdictText } from '../frame/table.ts';

export const badDayName = 'bad-day';
export const badDayCases = Object.keys(parts);

/** The whole suite takes long, so each result is also printed at once. */
function print(reading: Reading): void {
  const result = { ...reading, isMet: isMet(reading) };
  const line = `  ${reading.what}: ${oursText(result)}  ${targetText(result)}  ${verdictText(result.isMet)}`;
  process.stderr.write(`${line.trimEnd()}\n`);
}

export const badDaySuite = (options: ComparisonOptions, rerunSeconds: number | null): Suite => ({
  name: badDayName,
  about: 'three servers with default settings under a flood, and with the planned runs of the day after an outage',
  isOptional: true,
  async open(suiteScope, effort) {
    const sizes = {
      waiting: options.waiting ?? effort.amount(1_000_000, 1_000),
      floodMs: effort.amount(30_000, 2_000),
      rerunMs: 1_000 * (rerunSeconds ?? Number.POSITIVE_INFINITY),
    };
    const backupFile = join(suiteScope.makeDirectory(), 'bad-day.backup');
    const profiler = new Profiler(suiteScope, options.profiles);
    const failedParts = new Set<string>();
    let shared: Promise<LargeCluster> | undefined;

    async function largeCluster(report: Report): Promise<LargeCluster> {
      shared ??= startLargeCluster(suiteScope, backlogOf(sizes.waiting), report, profiler.program);
      const large = await shared;
      // An earlier part may have ended a server.
      await startEnded(large.cluster);
      return large;
    }

    async function runPart(name: string, measure: (typeof parts)[string]): Promise<Findings> {
      const readings: Reading[] = [];
      const report: Report = (reading) => {
        readings.push(reading);
        print(reading);
      };
      const attempt = (step: () => Promise<void>): Promise<void> =>
        step().catch((error: unknown) => {
          failedParts.add(name);
          process.stderr.write(`  failed: ${String(error)}\n`);
        });
      const setting = { ...sizes, backupFile, profiler, report, attempt, large: () => largeCluster(report) };
      await attempt(() => suiteScope.within((scope) => measure({ ...setting, scope })));
      return { readings, curves: [] };
    }

    async function conclude(): Promise<Findings> {
      if (failedParts.size > 0) throw new Error(`these cases have failed: ${[...failedParts].join(', ')}`);
      return { readings: [], curves: [] };
    }

    const experiments = Object.entries(parts)
      .filter(([name]) => options.cases.length === 0 || options.cases.includes(name))
      .map(([name, measure]): Experiment => ({ type: 'experiment', name, run: () => runPart(name, measure) }));
    return [...experiments, { type: 'experiment', name: 'end', run: conclude }];
  },
});
