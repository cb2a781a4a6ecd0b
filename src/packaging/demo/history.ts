import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { jobName, wallMs } from '../../common/units.ts';
import { cronExtensions } from '../../schedule/cron-extensions.ts';
import { IntlZones } from '../../schedule/time-zones.ts';
import { ScheduleRules } from '../../state/jobs/definition/schedule-rules.ts';
import { lmdbStores } from '../../store/lmdb-store.ts';
import type { Store } from '../../store/port.ts';
import { alertWebhook } from './settings.ts';
import { descriptions, failedExportLines, isHeartbeat, type ShopJob, scriptOf, scriptPath, shopJobs } from './shop.ts';
import { type Behaviour, VirtualServer } from './virtual-server.ts';

const SECOND = 1_000;
const MINUTE = 60 * SECOND;
const HOUR = 60 * MINUTE;
const DAY = 24 * HOUR;

export interface Demo {
  /** The working directory of the server. Its data directory is the folder `data` in it. */
  readonly folder: string;
  readonly node: string;
  /** The host on which the databases are dumped. */
  readonly databaseNode: string;
  /** The length of the history. At least a week. */
  readonly days: number;
  /** The same for jobs that are due at least hourly, whose runs take long to make up. At least three days. */
  readonly frequentDays: number;
  readonly zone: string;
  readonly nowMs: number;
}

/** The options of `carillon recover` that create the log for the state that `writeDemo` has written. */
export const logArguments = (folder: string): readonly string[] => [
  'recover',
  `--data-dir=${join(folder, 'data')}`,
  '--rebuild-log',
  '--yes',
];

export function writeScripts({ folder }: Demo): void {
  mkdirSync(join(folder, 'jobs'), { recursive: true });
  for (const job of shopJobs) if (!isHeartbeat(job)) writeFileSync(join(folder, scriptPath(job)), scriptOf(job));
}

/** Writes the scripts of the shop's jobs, and the state of a server that has run them. */
export async function writeDemo(demo: Demo): Promise<void> {
  writeScripts(demo);
  const store = lmdbStores(join(demo.folder, 'data')).open('state', 'write');
  try {
    playHistory(store, demo);
    await new Promise<void>((resolve, reject) =>
      store.makeDurable((error) => (error === null ? resolve() : reject(error))),
    );
  } finally {
    await new Promise<void>((resolve) => store.close(resolve));
  }
}

function firstDueMs(schedule: string, zone: string, afterMs: number): number {
  const timing = { name: jobName('demo'), schedule, timezone: zone, clockChange: 'once', calendars: null } as const;
  const rules = new ScheduleRules(new IntlZones(zone), cronExtensions);
  const [firstMs = afterMs] = rules.dueTimes(timing, wallMs(afterMs), wallMs(afterMs));
  return firstMs;
}

/** Returns the latest 03:00 after which there was time for the whole outage. */
function lastNightMs({ zone, nowMs }: Demo): number {
  const nightAfter = (atMs: number): number => firstDueMs('0 0 3 * * *', zone, atMs);
  let latestMs = nightAfter(nowMs - 3 * DAY);
  while (nightAfter(latestMs) + 90 * MINUTE <= nowMs) latestMs = nightAfter(latestMs);
  return latestMs;
}

/**
 * What has happened:
 * - For months, the backup of the users has been getting slower. It failed on three nights in a row, the last
 *   of which was repeated, and once more four weeks later.
 * - Two months ago, the monthly invoices were only sent by a rerun.
 * - Four days ago, a report was disabled.
 * - Three days ago, the disk of a backup was full. Its run was repeated.
 * - For three days, the cleanup has been failing on the database host.
 * - Two days ago, a job got retries, and a retry of another one succeeded.
 * - Last night, the export of the orders failed, which blocked the sales report. Then the server was down for 83
 *   minutes. Nobody has repeated these runs.
 * - For five hours, an import has been failing. Somebody is working on it.
 * - The shop's chat has received an alert about each problem.
 * - The shop has planned reminders for the next days. The first one is due in five minutes.
 */
export function playHistory(store: Store, demo: Demo): void {
  const { days, frequentDays, zone, nowMs } = demo;
  const nightMs = lastNightMs(demo);
  const during = (fromMs: number, forMs: number) => (atMs: number) => atMs >= fromMs && atMs < fromMs + forMs;
  const diskFullMs = nightMs - 3 * DAY;
  const lockedMs = nightMs - 47 * DAY - 2 * HOUR;
  const isLocked = (atMs: number): boolean =>
    during(lockedMs, 2 * DAY + 4 * HOUR)(atMs) || during(lockedMs + 28 * DAY, 4 * HOUR)(atMs);
  const invoicesMs = firstDueMs('0 0 9 1 * *', zone, nowMs - 75 * DAY);
  const failures: Readonly<Record<string, readonly [when: (atMs: number) => boolean, ...lines: string[]]>> = {
    'accounts-sync': [during(nowMs - (nowMs % HOUR) - 2 * DAY, 5 * SECOND), 'error: the CRM responded with 503'],
    'backup-billing-db': [during(diskFullMs, 6 * HOUR), 'dumping 62 tables', 'pg_dump: error: No space left on device'],
    'backup-users-db': [isLocked, 'dumping 18 tables', 'pg_dump: error: could not obtain a lock on users'],
    'invoice-mail': [during(invoicesMs, HOUR), 'error: the mail server has rejected the login'],
    'orders-export': [during(nightMs - 3 * HOUR, 2 * DAY), ...failedExportLines],
  };
  const behave = (name: string, atMs: number, node: string): Behaviour => {
    const { seconds = 0, lines = [], error, failingNode } = shopJobs.find((job) => job.name === name) ?? {};
    const isBroken =
      failingNode === undefined ? atMs > nowMs - 5 * HOUR : node === failingNode && atMs > nowMs - 3 * DAY;
    const [isFailing = () => error !== undefined && isBroken, ...errorLines] = failures[name] ?? [];
    const growth = name === 'backup-users-db' ? 2 ** ((atMs - nowMs) / (100 * DAY)) : 1;
    // Durations vary by a fifth, without a visible pattern.
    const durationMs = seconds * SECOND * growth * (0.8 + 0.4 * (Math.abs(Math.sin(atMs) * 10_000) % 1));
    return isFailing(atMs)
      ? { durationMs: Math.min(durationMs * 0.4, 4 * SECOND), lines: error ?? errorLines, fails: true }
      : { durationMs, lines, fails: false };
  };
  const fromMs = nowMs - days * DAY;
  const server = new VirtualServer(store, {
    zone,
    fromMs,
    untilMs: nowMs,
    nodes: [...new Set([demo.node, demo.databaseNode])],
    alertWebhook,
    behave,
  });
  const save = (who: string, name: string, changes: object = {}): void => {
    for (const job of shopJobs) if (job.name === name) server.save(who, { ...definitionOf(job, demo), ...changes });
  };
  // Parents have to exist before their children.
  const depthOf = ({ settings }: ShopJob): number =>
    'schedule' in settings
      ? 0
      : 1 + Math.max(0, ...shopJobs.filter(({ name }) => name === settings.parent_job).map(depthOf));
  const isFrequent = ({ settings }: ShopJob): boolean => String(settings.schedule).split(' ')[2] === '*';
  for (const job of shopJobs.toSorted((a, b) => depthOf(a) - depthOf(b)))
    server.at(isFrequent(job) ? nowMs - frequentDays * DAY : fromMs, () => save('ci', job.name));
  if (fromMs < invoicesMs) server.at(invoicesMs + 2 * HOUR + 7 * MINUTE, () => server.rerun('jonas', 'invoice-mail'));
  if (fromMs < lockedMs) server.at(lockedMs + 2 * DAY + 8 * HOUR, () => server.rerun('mira', 'backup-users-db'));
  server.at(nightMs - 4 * DAY + 8 * HOUR + 12 * MINUTE, () => save('priya', 'legacy-report', { disabled: true }));
  server.at(diskFullMs + 6 * HOUR + 14 * MINUTE, () => server.rerun('mira', 'backup-billing-db'));
  server.at(nightMs - 2 * DAY + 13 * HOUR + 41 * MINUTE, () => save('priya', 'catalogue-embeddings', { retries: 2 }));
  server.at(nightMs + 20 * SECOND, () => server.crash());
  server.at(nightMs + 83 * MINUTE, () => server.restart());
  server.at(nowMs - 50 * MINUTE, () => server.acknowledge('jonas', 'ad-spend-import', 'I have asked for a new token'));
  server.at(nowMs - 20 * MINUTE, () => planReminders(server, nowMs + 5 * MINUTE));
  server.run();
}

function planReminders(server: VirtualServer, firstMs: number): void {
  const minuteMs = firstMs - (firstMs % MINUTE);
  for (const [at, customer] of ['4711', '4718', '4725', '4730', '4742', '4756'].entries())
    server.plan('shop', 'trial-reminder', `trial-${customer}`, minuteMs + at * 11 * HOUR, { customer });
}

/** These jobs handle the data of one day, month or customer. For all others, a later run makes earlier ones unnecessary. */
const needsEachRun: ReadonlySet<string> = new Set([
  'audit-export',
  'invoice-mail',
  'orders-export',
  'prices-export',
  'sales-mail',
  'sales-report',
  'trial-reminder',
]);

function definitionOf(job: ShopJob, { node, databaseNode }: Demo): object {
  const { name, owner, settings } = job;
  return {
    name,
    owner,
    ...(descriptions[name] !== undefined && { metadata: { description: descriptions[name] } }),
    ...(!isHeartbeat(job) && {
      executor: 'shell',
      executor_config: { command: `sh ${scriptPath(job)}` },
      // Nodes that join later don't have the scripts.
      tags: settings.per_node === true ? { region: 'global' } : { node: name.endsWith('-db') ? databaseNode : node },
      latest_only: !needsEachRun.has(name),
    }),
    ...settings,
  };
}
