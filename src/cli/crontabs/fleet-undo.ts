import { type JsonObject, textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { lineKey, onceKey } from '../../state/crontabs/crontab-switches.ts';
import { listOf, objectsIn, withApi } from '../client/api-client.ts';
import { changeText } from '../jobs/apply/plan.ts';
import { jobsByOrigin, metadataOf } from '../jobs/apply/scopes.ts';
import { storedJobs } from '../jobs/apply/stored-jobs.ts';
import { plainRules } from '../jobs/apply/value-mistakes.ts';
import { CliError, type CliHost, exitCodes } from '../program/types.ts';
import { quantity } from '../show/words.ts';
import { differencesFrom } from './changed-lines.ts';
import {
  failIfHostsAreMissing,
  type HostJobs,
  type MoveOptions,
  messagesOf,
  movedBy,
  moveEach,
  readJobs,
  readSelected,
  send,
  showResult,
  warnOfMissingHosts,
} from './fleet-moves.ts';
import { countIn, hostsText } from './fleet-report.ts';
import { hostOf } from './shared-lines.ts';
import { isConfirmed, isDisabled, rememberDisabledJobs } from './switch-steps.ts';

/** Refuses to return a line to cron on some hosts only, if it runs once for all of them. */
function checkSharedLines(undone: ReadonlySet<string>, stored: readonly JsonObject[]): void {
  const shared = (job: JsonObject): string => `${metadataOf(job, onceKey)} ${metadataOf(job, lineKey)}`;
  const all = stored.filter((job) => metadataOf(job, onceKey) !== '');
  const keys = new Set(all.filter((job) => undone.has(textOf(job, 'name'))).map(shared));
  const others = all.filter((job) => keys.has(shared(job)) && !undone.has(textOf(job, 'name')));
  if (others.length === 0) return;
  const nodes = [...new Set(others.map(hostOf))];
  throw new CliError(
    `nothing was changed, because some lines run only once for several hosts. Also select ${hostsText(nodes, nodes.length)}`,
    exitCodes.refused,
  );
}

/** Number of jobs that are listed, so that the text stays readable for a large fleet. */
const maxListedJobs = 15;

const namesText = (jobs: readonly JsonObject[], { full }: MoveOptions): string =>
  hostsText(
    jobs.map((job) => textOf(job, 'name')),
    full ? jobs.length : maxListedJobs,
  );

/**
 * Describes what cron will run differently from the jobs, because the old lines lack the changes that were made since
 * the switch.
 */
function oldLinesText({ jobs }: HostJobs, stored: readonly JsonObject[], options: MoveOptions): string {
  const byOrigin = jobsByOrigin(stored);
  const rules = plainRules();
  const changed: string[] = [];
  const disabled: JsonObject[] = [];
  const deleted: JsonObject[] = [];
  for (const { job, origin = '' } of jobs) {
    const known = byOrigin.get(origin);
    if (known === undefined) {
      deleted.push(job);
      continue;
    }
    const differences = differencesFrom(job, known, rules);
    if (differences.length > 0)
      changed.push(`  ${visible(textOf(known, 'name'))}\n${differences.map(changeText).join('\n')}\n`);
    if (isDisabled(known) && metadataOf(known, onceKey) === '') disabled.push(known);
  }
  const parts: string[] = [];
  if (changed.length > 0) {
    const shown = options.full ? changed : changed.slice(0, maxListedJobs);
    const more = changed.length - shown.length;
    parts.push(
      `${quantity(changed.length, 'job')} changed since the switch. Cron will run the old lines, and the jobs keep their changes (job → crontab):\n`,
      ...shown,
      more === 0 ? '' : `  and ${more} more; --full lists all of them\n`,
    );
  }
  if (disabled.length > 0)
    parts.push(
      `Cron will also run the lines of ${quantity(disabled.length, 'disabled job')}: ${namesText(disabled, options)}\n`,
    );
  if (deleted.length > 0)
    parts.push(
      `Cron will also run the lines of ${quantity(deleted.length, 'deleted job')}: ${namesText(deleted, options)}\n`,
    );
  return parts.join('');
}

export async function undoFleet(names: readonly string[], options: MoveOptions, host: CliHost): Promise<void> {
  await withApi(options.api, host, async (client) => {
    const report = await readSelected(names, options, client);
    const say = messagesOf(options, host);
    const missing = warnOfMissingHosts(report, names, host);
    const states = ['switched', 'neither', 'both'] as const;
    const nodes = report.hosts
      .filter((one) => states.some((state) => countIn(one, state) > 0))
      .map((one) => textOf(one, 'node'));
    if (nodes.length === 0) {
      failIfHostsAreMissing(missing, 'not returned to cron');
      say('Nothing to undo: no line of these hosts was moved to Carillon\n');
      return;
    }
    const lines = report.lines.filter((line) => states.some((state) => state === textOf(line, 'state')));
    const jobs = new Set(lines.flatMap((line) => listOf(line, 'jobs')));
    const stored = objectsIn(await storedJobs(client, true));
    checkSharedLines(jobs, stored);
    const own = stored.filter((job) => nodes.includes(hostOf(job)));
    const old = await readJobs(nodes, 'replaced', client, host);
    say(oldLinesText(old, own, options));
    const remaining = own.filter((job) => !isDisabled(job) && !jobs.has(textOf(job, 'name')));
    if (remaining.length > 0)
      say(
        `Carillon continues to run ${quantity(remaining.length, 'job')} whose lines are no longer in the crontabs: ${namesText(remaining, options)}\n`,
      );
    const enabled = own.filter((job) => !isDisabled(job) && jobs.has(textOf(job, 'name')));
    say(
      `Will disable ${quantity(enabled.length, 'job')}, and restore the lines of ${hostsText(nodes)}. No job is deleted\n`,
    );
    if (!(await isConfirmed('Return to cron?', options, host))) return;
    await rememberDisabledJobs(
      stored.filter((job) => jobs.has(textOf(job, 'name')) && metadataOf(job, onceKey) === ''),
      client,
      host,
    );
    const moved = await moveEach(nodes, host, async (node) => movedBy(node, await send(node, 'undo', client)));
    showResult(moved, missing, 'returned to cron', options, host);
    failIfHostsAreMissing(missing, 'not returned to cron');
  });
}
