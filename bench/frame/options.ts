import { realpathSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, resolve } from 'node:path';
import { parseArgs } from 'node:util';

/** A server for a comparison. */
export interface OtherServer {
  /** What the results call it. */
  readonly name: string;
  /** A shell command, to which the flags are appended. */
  readonly command: string;
}

const systemKeys = ['carillon', 'previous', 'dkron', 'bullmq'] as const;
export type SystemKey = (typeof systemKeys)[number];

/** What the suites `midnight`, `fleet` and `reminders` measure. */
export interface ComparisonOptions {
  /** Empty for all cases. */
  readonly cases: readonly string[];
  /** Empty for all systems. */
  readonly systems: readonly SystemKey[];
  /** Null for the default of each case. */
  readonly jobs: number | null;
  /** The size of the fleet. Null for the default. */
  readonly hosts: number | null;
  /** Folder of the built previous release. Null if it has to be built. */
  readonly previous: string | null;
  /** Path of Dkron's program. Null to search `PATH`. */
  readonly dkron: string | null;
  /** Folder in which BullMQ is installed. Null if there is none. */
  readonly bullmq: string | null;
  /** The larger number of planned runs in the case `waiting`. Null for the default. */
  readonly waiting: number | null;
  /** Folder for CPU profiles. Null for none. */
  readonly profiles: string | null;
}

export interface BenchOptions {
  readonly json: boolean;
  readonly markdown: boolean;
  /** Path of the HTML report. Null for no report. */
  readonly html: string | null;
  readonly smoke: boolean;
  readonly help: boolean;
  /** Names of the suites to run, in their usual order. Empty for all suites. */
  readonly only: readonly string[];
  readonly seed: number;
  readonly directory: string;
  /** Empty if Carillon is compared with the raw performance of the machine. */
  readonly beside: readonly OtherServer[];
  /** Whether the comparison is limited to launches, new jobs and idle nodes. */
  readonly quick: boolean;
  /** How long `memory` keeps the node busy, in seconds. Null for the default. */
  readonly sustainedSeconds: number | null;
  readonly comparison: ComparisonOptions;
}

export const usage = `npm run bench -- [options]
  --only NAME        only run this suite; can be repeated
  --beside COMMAND   compare Carillon with another server that supports Dkron's flags and API. The server is started
                     with COMMAND, followed by 'agent' and flags. Can be repeated. Example: --beside dkron
  --beside-name NAME what the results call that server (default: other); required for each one if there are several
  --quick            with --beside, only measure launches, new jobs and idle nodes
  --markdown         print the tables in Markdown, as in docs/reference/benchmarks.md
  --json             print a JSON document instead of tables
  --html FILE        also write the results with charts to this file, as a self-contained HTML page
  --smoke            only check that everything works, in about a second per suite; the results are meaningless
  --seed NUMBER      seed for all random choices (default: 1)
  --directory PATH   directory for all data, on the disk to measure (default: the system's temporary directory)
  --sustain SECONDS  how long the suite 'memory' runs jobs while it measures (default: 60; its targets require 1200)
  --help             print this help

With --only midnight, fleet or reminders (--case and --dkron also with features):
  --case NAME        only run this case; can be repeated
  --system NAME      only measure this system: ${systemKeys.join(', ')}; can be repeated
  --jobs NUMBER      number of jobs (default: depends on the case; Dkron gets at most 5000)
  --hosts NUMBER     size of the fleet (default: 1000, and 10000 for 'scale'); cases also use a tenth, and twice as many
  --previous FOLDER  a built clone of the previous release (default: it is built from the history of this clone)
  --dkron PROGRAM    Dkron's program (default: dkron in PATH, if there is one)
  --profile FOLDER   write a V8 CPU profile of each thread during the measurement to this folder

With --only reminders, --jobs is the number of reminders (default: 20000), and there are also:
  --waiting NUMBER   number of planned runs in the case 'waiting' (default: 50 times --jobs)
  --bullmq FOLDER    a folder in which 'npm install bullmq ioredis' has run; redis-server must be in PATH

With --only bad-day, there are --case and --profile, and also:
  --waiting NUMBER   number of waiting runs (default: 1000000); a fifth as many are not done
  --sustain SECONDS  the longest time for which the rerun is watched (default: until its end)`;

export class UsageError extends Error {
  override readonly name = 'UsageError';
}

/** Names of the available suites: those of the benchmark, and those of `--beside`. */
export interface SuiteNames {
  readonly alone: readonly string[];
  readonly beside: readonly string[];
  /** The cases of the suites that accept --case. */
  readonly cases: Readonly<Record<string, readonly string[]>>;
}

/** Throws `UsageError` with a message for the user. */
export function readOptions(args: readonly string[], names: SuiteNames): BenchOptions {
  const values = parse(args);
  const { json, markdown, html, smoke, help, only, seed, directory, sustain, beside, quick } = values;
  const suites = beside.length === 0 ? names.alone : names.beside;
  for (const name of only) oneOf('suite', suites, name);
  if (quick && beside.length === 0) throw new UsageError('--quick can only be used with --beside');
  if (quick && only.length > 0) throw new UsageError('--quick and --only cannot be used together');
  if (json && markdown) throw new UsageError('--json and --markdown cannot be used together');
  if (!/^\d{1,9}$/.test(seed)) throw new UsageError(`--seed takes a whole number of up to nine digits, not '${seed}'`);
  if (sustain !== undefined && !/^[1-9]\d{0,5}$/.test(sustain)) {
    throw new UsageError(`--sustain takes whole seconds, not '${sustain}'`);
  }
  if (html !== undefined && !isDirectory(dirname(html)))
    throw new UsageError(`--html: ${dirname(html)} is no directory`);
  if (!isDirectory(directory)) throw new UsageError(`--directory: ${directory} is no directory`);
  const sustainedSeconds = sustain === undefined ? null : Number(sustain);
  return {
    json,
    markdown,
    html: html ?? null,
    smoke,
    help,
    only,
    seed: Number(seed),
    directory: realpathSync(directory),
    sustainedSeconds,
    beside: otherServers(beside, values['beside-name']),
    quick,
    comparison: comparisonOptions(values, names.cases),
  };
}

function comparisonOptions(values: ReturnType<typeof parse>, cases: SuiteNames['cases']): ComparisonOptions {
  const { jobs, hosts, previous, dkron, profile } = values;
  const caseNames = values.only.flatMap((suite) => cases[suite] ?? []);
  const given = [...values.case, ...values.system, jobs, previous, dkron, profile];
  if (caseNames.length === 0 && given.some((value) => value !== undefined)) {
    throw new UsageError(
      '--case, --system, --jobs, --previous, --dkron and --profile require --only midnight, fleet or reminders',
    );
  }
  checkReminderOptions(values);
  const isFleet = values.only.includes('fleet');
  if (hosts !== undefined && !isFleet) throw new UsageError('--hosts requires --only fleet');
  if (hosts !== undefined && !(/^\d+$/.test(hosts) && Number(hosts) >= 10 && Number(hosts) <= 10_000)) {
    throw new UsageError(`--hosts takes a whole number from 10 to 10000, not '${hosts}'`);
  }
  if (isFleet && values.system.includes('dkron')) throw new UsageError("the suite 'fleet' can't measure Dkron");
  if (jobs !== undefined && !/^[1-9]\d{0,5}$/.test(jobs)) {
    throw new UsageError(`--jobs takes a whole number from 1 to 999999, not '${jobs}'`);
  }
  if (previous !== undefined && !isDirectory(resolve(previous, 'dist'))) {
    throw new UsageError(`--previous: ${previous} is not a built clone of Carillon`);
  }
  if (dkron !== undefined && statSync(dkron, { throwIfNoEntry: false })?.isFile() !== true) {
    throw new UsageError(`--dkron: ${dkron} is not a file`);
  }
  const absolute = (path: string | undefined): string | null => (path === undefined ? null : resolve(path));
  return {
    cases: values.case.map((name) => oneOf('case', caseNames, name)),
    systems: values.system.map((name) => oneOf('system', systemKeys, name)),
    jobs: jobs === undefined ? null : Number(jobs),
    hosts: hosts === undefined ? null : Number(hosts),
    previous: absolute(previous),
    dkron: absolute(dkron),
    bullmq: absolute(values.bullmq),
    waiting: values.waiting === undefined ? null : Number(values.waiting),
    profiles: absolute(profile),
  };
}

function checkReminderOptions({ only, system, waiting, bullmq }: ReturnType<typeof parse>): void {
  const isSelected = only.includes('reminders');
  if (!isSelected && !only.includes('bad-day') && waiting !== undefined) {
    throw new UsageError('--waiting requires --only reminders or bad-day');
  }
  if (!isSelected && (bullmq !== undefined || system.includes('bullmq'))) {
    throw new UsageError('--bullmq and --system bullmq require --only reminders');
  }
  if (isSelected && system.includes('dkron')) throw new UsageError("the suite 'reminders' can't measure Dkron");
  if (waiting !== undefined && !/^[1-9]\d{0,6}$/.test(waiting)) {
    throw new UsageError(`--waiting takes a whole number from 1 to 9999999, not '${waiting}'`);
  }
  if (bullmq !== undefined && !isDirectory(resolve(bullmq, 'node_modules/bullmq'))) {
    throw new UsageError(`--bullmq: BullMQ is not installed in ${bullmq}`);
  }
}

function oneOf<Name extends string>(what: string, names: readonly Name[], given: string): Name {
  const found = names.find((name) => name === given);
  if (found === undefined) throw new UsageError(`there is no ${what} '${given}'; there are ${names.join(', ')}`);
  return found;
}

function otherServers(commands: readonly string[], given: readonly string[]): readonly OtherServer[] {
  if (commands.some((command) => command.trim() === ''))
    throw new UsageError('--beside takes the command that starts a server');
  const names = commands.length === 1 && given.length === 0 ? ['other'] : given;
  if (names.length !== commands.length || new Set(names).size < names.length)
    throw new UsageError('each --beside needs its own --beside-name');
  return commands.map((command, at) => ({ name: names[at] ?? '', command }));
}

const isDirectory = (path: string): boolean => statSync(path, { throwIfNoEntry: false })?.isDirectory() === true;

function parse(args: readonly string[]) {
  try {
    return parseArgs({
      args: [...args],
      options: {
        json: { type: 'boolean', default: false },
        html: { type: 'string' },
        smoke: { type: 'boolean', default: false },
        help: { type: 'boolean', default: false },
        only: { type: 'string', multiple: true, default: [] },
        seed: { type: 'string', default: '1' },
        sustain: { type: 'string' },
        beside: { type: 'string', multiple: true, default: [] },
        'beside-name': { type: 'string', multiple: true, default: [] },
        quick: { type: 'boolean', default: false },
        markdown: { type: 'boolean', default: false },
        case: { type: 'string', multiple: true, default: [] },
        system: { type: 'string', multiple: true, default: [] },
        jobs: { type: 'string' },
        hosts: { type: 'string' },
        previous: { type: 'string' },
        dkron: { type: 'string' },
        bullmq: { type: 'string' },
        waiting: { type: 'string' },
        profile: { type: 'string' },
        directory: { type: 'string', default: tmpdir() },
      },
    }).values;
  } catch (error) {
    throw new UsageError(error instanceof Error ? error.message : String(error));
  }
}
