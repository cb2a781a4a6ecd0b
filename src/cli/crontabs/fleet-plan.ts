import { wallMs } from '../../common/units.ts';
import { type JsonObject, textOf } from '../../encoding/json-object.ts';
import { hashKey } from '../../state/crontabs/crontab-switches.ts';
import { type ApiClient, ConnectionFailedError, withApi } from '../client/api-client.ts';
import { metadataOf } from '../jobs/apply/scopes.ts';
import type { CliHost } from '../program/types.ts';
import { painter, renderTable } from '../show/table.ts';
import { type HostJobs, readJobs } from './fleet-moves.ts';
import {
  countIn,
  type FleetOptions,
  type FleetReport,
  hostsText,
  maxRows,
  planText,
  readFleet,
  restText,
} from './fleet-report.ts';

export async function showFleetPlan(names: readonly string[], options: FleetOptions, host: CliHost): Promise<void> {
  await withApi(options.api, host, async (client) => {
    const report = await readFleet(names, options, client);
    const isFull = options.full === true;
    host.output.out(options.json ? `${report.text}\n` : planText(report, isFull, painter(host)));
    if (options.json) return;
    const groups = groupBySchedule(report, await readPlannedJobs(report, client, host));
    if (groups.length > 0) host.output.out(`\n${await scheduleTable(groups, isFull, host)}`);
  });
}

/**
 * The report has no time zones and no converted schedules, so they are read from the jobs. The report is useful without
 * them, so a host that doesn't respond only causes a warning.
 */
async function readPlannedJobs(report: FleetReport, client: ApiClient, host: CliHost): Promise<readonly JsonObject[]> {
  const nodes = report.hosts.filter((one) => countIn(one, 'ready') > 0).map((one) => textOf(one, 'node'));
  const { jobs, failed } = await readJobs(nodes, 'ready', client, host).catch((error: unknown): HostJobs => {
    if (!(error instanceof ConnectionFailedError)) throw error;
    return { jobs: [], failed: nodes.map((node) => ({ node, lines: 0, problem: error.message })) };
  });
  if (failed.length > 0) {
    const hosts = hostsText(failed.map(({ node }) => node).sort());
    host.output.error(`Warning: the schedules of ${hosts} could not be read. To see them, repeat the command\n`);
  }
  return jobs.map(({ job }) => job);
}

/** Lines that have the same schedule, and whose jobs are due at the same times. */
interface ScheduleGroup {
  /** The schedule in the crontab, so that a person can compare it with that of the job. */
  readonly written: string;
  readonly job: JsonObject;
  readonly lines: number;
}

/** Returns the groups, the largest first. */
function groupBySchedule(report: FleetReport, jobs: readonly JsonObject[]): readonly ScheduleGroup[] {
  const ready = report.lines.filter((line) => textOf(line, 'state') === 'ready');
  const schedules = new Map(ready.map((line) => [textOf(line, 'hash'), textOf(line, 'schedule')]));
  const groups = new Map<string, ScheduleGroup>();
  for (const job of jobs) {
    const written = schedules.get(metadataOf(job, hashKey));
    if (written === undefined) continue;
    const schedule = textOf(job, 'schedule');
    // `H` stands for a value that depends on the name of the job.
    const name = /\bH\b/.test(schedule) ? textOf(job, 'name') : '';
    const key = [written, textOf(job, 'timezone'), schedule, name].join('\n');
    groups.set(key, { written, job, lines: (groups.get(key)?.lines ?? 0) + 1 });
  }
  return [...groups].sort(([a, one], [b, other]) => other.lines - one.lines || (a < b ? -1 : 1)).map(([, one]) => one);
}

async function scheduleTable(groups: readonly ScheduleGroup[], isFull: boolean, host: CliHost): Promise<string> {
  // Loaded only here, so that other commands start faster.
  const { scheduleDescriber } = await import('../jobs/import/schedule-words.ts');
  const describe = scheduleDescriber(wallMs(host.clock.nowMs()));
  const paint = painter(host);
  const shown = isFull ? groups : groups.slice(0, maxRows);
  const table = renderTable(
    [{ title: 'LINES', align: 'right' }, 'SCHEDULE', 'IN CARILLON'],
    shown.map(({ lines, written, job }) => [String(lines), written, describe(job)]),
    paint,
  );
  return `${paint('bold', 'Schedules of the lines that can move')}\n${table}${restText(groups.length - shown.length)}`;
}
