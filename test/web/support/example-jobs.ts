import type { StringMap } from '../../../src/common/string-map.ts';
import { epoch, instantOfMs, jobName, wallMs, wallNs } from '../../../src/common/units.ts';
import type { ExecutionRecord } from '../../../src/state/runs/records.ts';
import { backupBytes } from '../../support/state/backups.ts';
import { NODE, StateHarness } from '../../support/state/state-harness.ts';

const second = 1_000;
const minute = 60 * second;
const hour = 60 * minute;
const day = 24 * hour;

interface Example {
  readonly name: string;
  readonly schedule: string;
  readonly owner: string;
  readonly everyMs: number;
  readonly tookMs: number;
  /**
   * Results of the latest runs, with the most recent one at the end: `f` for failed, `l` for lost. All other runs
   * succeeded.
   */
  readonly results?: string;
  readonly runs?: number;
  readonly parentJob?: string;
  readonly disabled?: boolean;
  readonly tags?: StringMap;
  readonly command?: string;
}

/** The script of the job `catalogue-embeddings`. Tests write it to `embed.sh` in the node's data directory. */
export const embedScript = `
say() { printf "$1\\n"; }
say "loading model \\033[1mitem-encoder\\033[0m on cuda:0"
say "\\033[32mready\\033[0m in 8.9 s"
say "212,480 items changed since the last run"
say "batch  64/415 \\033[34m###\\033[0m-----------------"
say "batch 128/415 \\033[34m######\\033[0m--------------"
say "\\033[33mwarning\\033[0m item 88213 has no description, title used"
say "batch 192/415 \\033[34m#########\\033[0m-----------"
say "\\033[31merror\\033[0m item 90177: image is not readable, left out"
say "batch 240/415 \\033[34m###########\\033[0m---------"
sleep 600
`;

/** A shop's jobs, with days of history. */
const examples: readonly Example[] = [
  { name: 'access-log-rotate', schedule: '@hourly', owner: 'Platform Team', everyMs: hour, tookMs: 1_200 },
  {
    name: 'accounts-sync',
    schedule: '0 */5 * * * *',
    owner: 'Accounts',
    everyMs: 5 * minute,
    tookMs: 8_400,
    results: 'f...........',
  },
  {
    name: 'ad-spend-import',
    schedule: '0 15 * * * *',
    owner: 'Marketing',
    everyMs: hour,
    tookMs: 2_100,
    results: 'ffff',
  },
  {
    name: 'analytics-rollup',
    schedule: '@every 10m',
    owner: 'Data',
    everyMs: 10 * minute,
    tookMs: 2 * minute,
    command: 'sleep 600',
  },
  { name: 'api-token-sweep', schedule: '0 0 4 * * *', owner: 'Security', everyMs: day, tookMs: 640 },
  {
    name: 'archive-invoices',
    schedule: '0 0 18 L * *',
    owner: 'Finance',
    everyMs: 30 * day,
    tookMs: 14 * minute,
    runs: 11,
  },
  { name: 'audit-export', schedule: '0 30 1 * * MON-FRI', owner: 'Security', everyMs: day, tookMs: 4 * minute },
  {
    name: 'backup-billing-db',
    schedule: '0 0 */6 * * *',
    owner: 'Platform Team',
    everyMs: 6 * hour,
    tookMs: 31 * second,
    results: 'f',
  },
  {
    name: 'backup-users-db',
    schedule: '0 0 3 * * *',
    owner: 'Platform Team',
    everyMs: day,
    tookMs: 22 * minute,
    results: 'l...',
  },
  { name: 'balance-check', schedule: '0 * * * * *', owner: 'Finance', everyMs: minute, tookMs: 410 },
  { name: 'bounce-list-clean', schedule: '0 20 5 * * SUN', owner: 'Bob', everyMs: 7 * day, tookMs: 9_000 },
  {
    name: 'catalogue-embeddings',
    schedule: '0 30 2,14 * * *',
    owner: 'Search',
    everyMs: 12 * hour,
    tookMs: 11 * minute,
    runs: 60,
    results: 'l....f....',
    command: 'sh embed.sh --since last',
  },
  {
    name: 'catalogue-search-index',
    schedule: '',
    parentJob: 'catalogue-embeddings',
    owner: 'Search',
    everyMs: 12 * hour,
    tookMs: 4 * minute,
  },
  {
    name: 'cache-warm',
    schedule: '',
    parentJob: 'catalogue-search-index',
    owner: 'Search',
    everyMs: 12 * hour,
    tookMs: 48 * second,
  },
  {
    name: 'similar-items',
    schedule: '',
    parentJob: 'catalogue-embeddings',
    owner: 'Search',
    everyMs: 12 * hour,
    tookMs: 2 * minute,
  },
  { name: 'catalogue-export', schedule: '0 10 0 * * *', owner: 'Search', everyMs: day, tookMs: 3 * minute },
  { name: 'certificate-check', schedule: '@every 12h', owner: 'Security', everyMs: 12 * hour, tookMs: 2_200 },
  { name: 'currency-rates', schedule: '0 5 * * * *', owner: 'Finance', everyMs: hour, tookMs: 900 },
  {
    name: 'gpu-benchmark',
    schedule: '0 0 5 * * SAT',
    owner: 'Data',
    everyMs: 7 * day,
    tookMs: 40 * minute,
    tags: { role: 'gpu' },
  },
  { name: 'invoice-mail', schedule: '0 0 9 1 * *', owner: 'Finance', everyMs: 30 * day, tookMs: 3 * minute, runs: 9 },
  { name: 'legacy-report', schedule: '@daily', owner: 'Data', everyMs: day, tookMs: 5 * minute, disabled: true },
  { name: 'stock-levels', schedule: '@every 30s', owner: 'Logistics', everyMs: 30 * second, tookMs: 1_800 },
];

/** Returns a backup with these jobs and their runs up to `nowMs`. */
export function exampleBackup(nowMs = Date.now()): Uint8Array {
  const harness = new StateHarness();
  addExamples(harness, nowMs);
  return backupBytes(harness);
}

function addExamples(harness: StateHarness, nowMs: number): void {
  harness.nowMs = wallMs(nowMs - 400 * day);
  for (const { name, schedule, owner, parentJob = '', disabled = false, tags = null, command } of examples) {
    const timezone = /^\d/.test(schedule) ? 'Europe/Berlin' : '';
    const executorConfig = command === undefined ? { command: 'true' } : { command };
    harness.setJob(name, { schedule, timezone, owner, parentJob, disabled, tags, executorConfig });
  }
  const launches = examples.flatMap((example, place) => {
    const { runs = 25, everyMs } = example;
    const latestMs = nowMs - Math.min(everyMs / 3, hour) - place * second;
    return Array.from({ length: runs }, (_, back) => ({ example, back, atMs: latestMs - back * everyMs }));
  });
  for (const { example, back, atMs } of launches.sort((a, b) => a.atMs - b.atMs)) runOnce(harness, example, back, atMs);
  harness.nowMs = wallMs(nowMs);
}

const outcomes: Readonly<Record<string, 'failed' | 'lost'>> = { f: 'failed', l: 'lost' };

function runOnce(
  harness: StateHarness,
  { name, tookMs, everyMs, results = '', disabled }: Example,
  back: number,
  atMs: number,
): void {
  harness.nowMs = wallMs(atMs);
  if (disabled === true) return;
  const { parentJob, scheduleRevision } = harness.job(name);
  // Child jobs have no schedule, so they are run manually. All other jobs are launched by their schedule.
  if (parentJob === '') launch(harness, name, scheduleRevision, everyMs);
  else harness.run(name);
  const outcome = outcomes[results.at(-1 - back) ?? ''] ?? 'success';
  // Durations vary by up to 30 %, but are the same in each test run.
  const share = 0.7 + (Math.abs(Math.sin(back * 12.9898) * 43_758.5453) % 1) * 0.6;
  for (const record of harness.running(name))
    finish(harness, record, tookMs * (outcome === 'success' ? share : 0.4), outcome);
}

function launch(harness: StateHarness, name: string, scheduleRevision: number, everyMs: number): void {
  const { nowMs } = harness;
  harness.apply({
    type: 'launch',
    nowNs: wallNs(BigInt(nowMs) * 1_000_000n),
    items: [
      {
        name: jobName(name),
        scheduleRevision,
        scheduledAtMs: nowMs,
        targets: [{ node: NODE, epoch: epoch(1) }],
        next: instantOfMs(wallMs(nowMs + everyMs)),
      },
    ],
  });
}

function finish(
  harness: StateHarness,
  record: ExecutionRecord,
  tookMs: number,
  outcome: 'success' | 'failed' | 'lost',
): void {
  const lateMs = 2 + (Math.trunc(harness.nowMs / second) % 41);
  const startedAtNs = wallNs(BigInt(harness.nowMs + lateMs) * 1_000_000n);
  const finishedAtNs = wallNs(startedAtNs + BigInt(Math.round(tookMs)) * 1_000_000n);
  const output = { success: 'done\n', failed: 'exit status 1\nno route to host\n', lost: '' }[outcome];
  harness.apply({
    type: 'finish',
    nowNs: finishedAtNs,
    items: [
      {
        job: record.job,
        stamp: record.stamp,
        node: record.node,
        startedAtNs,
        finishedAtNs,
        outcome,
        output: new TextEncoder().encode(output),
        droppedBytes: 0,
        retryAtMs: wallMs(harness.nowMs + minute),
      },
    ],
  });
}
