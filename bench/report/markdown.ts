import type { Figures } from '../frame/figures.ts';
import type { CaseResult, ExperimentResult, SuiteResult } from '../frame/runner.ts';
import { quantityText } from '../frame/table.ts';
import type { Report } from './page.ts';

/** One figure, as text for each contender. Carillon comes first. */
interface Row {
  readonly title: string;
  readonly cells: ReadonlyMap<string, string>;
}

const ourName = 'Carillon';

/** Formats a run as tables for docs/reference/benchmarks.md. */
export function markdownResults({ machine, smoke, suites }: Report): string {
  const { cores, processor, memoryGiB, fileSystem, node, loadBefore } = machine;
  const host = `${cores} CPU cores (${processor}), ${memoryGiB} GiB of memory, ${fileSystem} and Node.js ${node}`;
  return [
    '## Results',
    `All figures are from one run on a host with ${host}. Its load average before the run was ${loadBefore[0]}.`,
    ...(smoke ? ['This was a smoke test, so the figures are meaningless.'] : []),
    ...suites.flatMap(sectionsOf),
  ].join('\n\n');
}

function sectionsOf({ name, cases, experiments, error }: SuiteResult): readonly string[] {
  return [
    ...section(name, cases.map(rowOfCase)),
    ...experiments.flatMap((experiment) => section(experiment.name, rowsOfExperiment(experiment))),
    ...(error === null ? [] : [`**The suite ${name} failed:** ${error.split('\n')[0]}`]),
  ];
}

function section(title: string, rows: readonly Row[]): readonly string[] {
  if (rows.length === 0) return [];
  const contenders = [...new Set(rows.flatMap(({ cells }) => [...cells.keys()]))];
  const line = (cells: readonly string[]): string => `| ${cells.join(' | ')} |`;
  const table = [
    line(['Figure', ...contenders.map(capitalized)]),
    `|---|${'--:|'.repeat(contenders.length)}`,
    ...rows.map((row) => line([capitalized(row.title), ...contenders.map((name) => row.cells.get(name) ?? '')])),
  ];
  return [`### ${capitalized(title)}`, table.join('\n')];
}

function rowOfCase({ name, ours, baselines }: CaseResult): Row {
  const cell = ({ perSecond, p50Ms }: Figures): string =>
    `${quantityText(perSecond, 'per second')}${p50Ms === null ? '' : `, p50 ${quantityText(p50Ms, 'ms')}`}`;
  const others = baselines.map((baseline) => [baseline.contender, cell(baseline)] as const);
  return { title: name, cells: new Map([[ourName, cell(ours)], ...others]) };
}

/** An experiment repeats a reading for each of its baselines. These become one row. */
function rowsOfExperiment({ readings }: ExperimentResult): readonly Row[] {
  const rows = new Map<string, Map<string, string>>();
  for (const { what, unit, ours, baseline } of readings) {
    const cells = rows.get(what) ?? new Map([[ourName, quantityText(ours, unit)]]);
    if (baseline !== null) cells.set(baseline.contender, quantityText(baseline.value, unit));
    rows.set(what, cells);
  }
  return [...rows].map(([title, cells]) => ({ title, cells }));
}

const capitalized = (text: string): string => text.charAt(0).toUpperCase() + text.slice(1);
