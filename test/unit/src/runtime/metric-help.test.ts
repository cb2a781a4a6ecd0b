import { expect, it } from 'vitest';
import { metricsText } from '../../../../src/runtime/counters.ts';
import { metricHelp } from '../../../../src/runtime/metric-help.ts';
import { listFiles, readText } from '../../../support/repository/source-tree.ts';

const code = [...listFiles('actors', '.ts'), ...listFiles('src', '.ts')]
  .filter((file) => !file.endsWith('/metric-help.ts'))
  .map(readText)
  .join('');
const refusals = /type RefusalReason =([^;]+)/.exec(readText('actors/log/protocol.ts'))?.[1]?.match(/\w+/g) ?? [];
const logRefusals = refusals.map((reason) => `log_refused_${reason}`);

it('each metric that the code reports has a description, even if it is rare', () => {
  const calls = code.matchAll(/(?:context|metrics)\.(?:count|gauge)\(\s*['`](\w+)['`{]/g);
  const names = [...Array.from(calls, ([, name = '']) => name), ...logRefusals];
  expect(names.length).toBeGreaterThan(50);
  const page = metricsText({
    readCounters: () => new Map(names.map((name) => [name, 1])),
    readGauges: () => new Map(),
  });
  expect(page.match(/(?<=^# HELP )\w+(?= \S)/gm)).toEqual(page.match(/(?<=^# TYPE )\w+/gm));
});

it('each description belongs to a metric that still exists', () => {
  const isReported = (name: string): boolean => new RegExp(`['\`]${name}(?:_total)?['\`{]`).test(code);
  expect([...metricHelp.keys()].filter((name) => !isReported(name) && !logRefusals.includes(name))).toEqual([]);
});
