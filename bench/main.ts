import { writeFileSync } from 'node:fs';
import { lineupWith } from './beside/contenders.ts';
import { besideSuites, quickSuites } from './beside/index.ts';
import { fullEffort, smokeEffort } from './frame/effort.ts';
import { describeMachine } from './frame/machine.ts';
import { type BenchOptions, readOptions, UsageError, usage } from './frame/options.ts';
import { Runner, type SuiteResult } from './frame/runner.ts';
import type { Suite } from './frame/suite.ts';
import { machineLines, suiteTable } from './frame/table.ts';
import { midnightCases } from './midnight/cases.ts';
import { markdownResults } from './report/markdown.ts';
import { htmlPage, type Report } from './report/page.ts';
import { badDayCases, badDayName, badDaySuite } from './suites/bad-day.ts';
import { featureCases, featuresName, featuresSuite } from './suites/features.ts';
import { fleetCases, fleetName, fleetSuite } from './suites/fleet.ts';
import { suites } from './suites/index.ts';
import { midnightName, midnightSuite } from './suites/midnight.ts';
import { reminderCases, remindersName, remindersSuite } from './suites/reminders.ts';
import { closedLoop } from './support/closed-loop.ts';

/** Version of the JSON format. It is increased when a key is removed or changes its meaning. */
const jsonFormat = 1;
/** Suites may run concurrently, because the results of a smoke test are meaningless, and it mostly waits. */
const smokeSuitesAtOnce = 3;
const exitCodes = { ok: 0, suiteFailed: 1, wrongUsage: 2, interrupted: 130 } as const;

async function main(): Promise<number> {
  // Each child process has a listener that ends it when this process exits.
  process.setMaxListeners(0);
  const options = readOptions(process.argv.slice(2), {
    alone: [...namesOf(suites), featuresName, midnightName, fleetName, remindersName, badDayName],
    beside: namesOf(besideSuites(lineupWith([]))),
    cases: {
      [midnightName]: midnightCases.map(({ name }) => name),
      [featuresName]: featureCases,
      [fleetName]: fleetCases,
      [remindersName]: reminderCases,
      [badDayName]: badDayCases,
    },
  });
  if (options.help) {
    print(usage);
    return exitCodes.ok;
  }
  const machine = describeMachine(options.directory);
  if (printsText(options)) print(machineLines(machine));
  const results = await runSuites(options);
  const { smoke, seed, html } = options;
  const report: Report = { machine, smoke, seed, suites: results };
  if (options.json) print(JSON.stringify({ format: jsonFormat, ...report }, null, 2));
  if (options.markdown) print(markdownResults(report));
  if (html !== null) writeFileSync(html, htmlPage(report));
  return results.some(({ error }) => error !== null) ? exitCodes.suiteFailed : exitCodes.ok;
}

async function runSuites(options: BenchOptions): Promise<readonly SuiteResult[]> {
  const runner = new Runner({
    effort: (options.smoke ? smokeEffort : fullEffort)(options.seed, options.sustainedSeconds),
    directory: options.directory,
    progress: (text) => process.stderr.write(`bench: ${text}\n`),
  });
  const interrupt = (): void => {
    // Pending operations were aborted, and nothing waits for them any more.
    process.on('unhandledRejection', () => undefined);
    void runner.abort().finally(() => process.exit(exitCodes.interrupted));
  };
  process.once('SIGINT', interrupt);
  process.once('SIGTERM', interrupt);
  const chosen = offeredSuites(options).filter(({ name, isOptional = false }) =>
    options.only.length === 0 ? !isOptional : options.only.includes(name),
  );
  const results: SuiteResult[] = [];
  await closedLoop(options.smoke ? smokeSuitesAtOnce : 1, chosen.length, async (index) => {
    const suite = chosen[index];
    if (suite === undefined) return;
    const result = await runner.run(suite);
    results[index] = result;
    if (printsText(options)) print(`\n${suiteTable(result)}`);
    else if (result.error !== null) process.stderr.write(`bench: ${suite.name} failed: ${result.error}\n`);
  });
  return results;
}

function offeredSuites({ beside, quick, comparison, sustainedSeconds }: BenchOptions): readonly Suite[] {
  if (beside.length === 0)
    return [
      ...suites,
      featuresSuite(comparison),
      midnightSuite(comparison),
      fleetSuite(comparison),
      remindersSuite(comparison),
      badDaySuite(comparison, sustainedSeconds),
    ];
  return (quick ? quickSuites : besideSuites)(lineupWith(beside));
}

const printsText = ({ json, markdown }: BenchOptions): boolean => !json && !markdown;

const namesOf = (all: readonly Suite[]): readonly string[] => all.map(({ name }) => name);

const print = (text: string): void => void process.stdout.write(`${text}\n`);

try {
  process.exitCode = await main();
} catch (error) {
  if (!(error instanceof UsageError)) throw error;
  process.stderr.write(`bench: ${error.message}\n${usage}\n`);
  process.exitCode = exitCodes.wrongUsage;
}
