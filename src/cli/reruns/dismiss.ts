import type { Command } from 'commander';
import { numberOf, textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { type ApiClient, objectIn, withApi } from '../client/api-client.ts';
import { type ApiOptions, addApiOptions, answersYes } from '../program/shared.ts';
import { CliError, type CliHost } from '../program/types.ts';
import { jobPath } from '../runs/attempt-requests.ts';
import { listedNotDone, type NotDoneWork, notDoneTable } from '../runs/not-done.ts';
import { readUndoneKey } from '../runs/planned-key.ts';
import { wordOf } from '../show/shell-words.ts';
import { shownTime } from '../show/table.ts';
import { quantity } from '../show/words.ts';
import { keyOption, onlyOption, readChosenRun, selectionOf } from './chosen-run.ts';

interface DismissOptions extends ApiOptions {
  readonly job?: string;
  readonly only?: string;
  readonly key?: string;
  readonly owner?: string;
  readonly problem?: string;
  readonly earlier?: true;
  readonly withBlocked?: true;
  readonly yes?: true;
}

export function addDismissCommand(jobs: Command, host: CliHost): void {
  const dismiss = jobs
    .command('dismiss')
    .description(
      'Remove runs whose work is not done from the list, because nobody needs them. Reruns then leave them out, but a parent that succeeds can still start its children',
    )
    .summary('Dismiss work that is not done')
    .option('--job <name>', 'Only the runs of this job')
    .option(...onlyOption)
    .option(...keyOption)
    .option('--owner <owner>', 'Only the runs of jobs of this owner')
    .option('--problem <id>', 'Only the runs of this problem')
    .option('--earlier', 'Only runs from before a success of their job')
    .option('--with-blocked', 'Also dismiss the runs of other jobs that these runs block')
    .option('--yes', 'Dismiss the runs without asking for confirmation');
  addApiOptions(dismiss).action((options: DismissOptions) => dismissRuns(options, host));
}

/** Returns the run that `--key` or `--only` names. Null without these options. */
async function readChosen(
  { job, only, key, owner, problem, earlier, api }: DismissOptions,
  filter: Readonly<Record<string, string>>,
  host: CliHost,
): Promise<NotDoneWork | null> {
  if (key === undefined) {
    if (only === undefined) return null;
    if (job === undefined) throw new CliError('jobs dismiss: --only requires --job');
    return withApi(api, host, (client) => readChosenRun(client, filter, only));
  }
  if (job === undefined) throw new CliError('jobs dismiss: --key requires --job');
  if ((only ?? owner ?? problem ?? earlier) !== undefined)
    throw new CliError("jobs dismiss: --key can't be combined with --only, --owner, --problem or --earlier");
  return withApi(api, host, (client) => readUndoneKey(client, job, key, 'dismiss'));
}

// biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
async function dismissRuns(options: DismissOptions, host: CliHost): Promise<void> {
  const { job, only, owner, problem, earlier, withBlocked, yes, json, api } = options;
  const about = 'the runs';
  const filter = {
    ...(job && { job }),
    ...(owner && { owner }),
    ...(problem && { problem }),
    ...(earlier && { earlier: 'true' }),
  };
  // An empty variable in a script must not select all jobs.
  if ([job, only, owner, problem].includes(''))
    throw new CliError('jobs dismiss: --job, --only, --owner and --problem must not be empty');
  const chosen = await readChosen(options, filter, host);
  const query = new URLSearchParams({ limit: String(listedNotDone), ...filter });
  const list = { method: 'GET', path: `v1/not-repeated-runs?${query}`, about } as const;
  const { runs, total } =
    chosen === null ? objectIn(await withApi(api, host, (client) => client.ask(list))) : { runs: [chosen], total: 1 };
  if (total === 0) {
    if (json) host.output.out(`${JSON.stringify({ runs: 0, jobs: 0 })}\n`);
    else host.output.error('There is nothing to dismiss\n');
    return;
  }
  const selector = { owner, names: job === undefined ? undefined : [job] };
  const selection = chosen === null ? { selector, problem, earlier } : selectionOf(chosen);
  const dismiss = (more: { readonly dry_run?: true }) => {
    const body = JSON.stringify({ ...selection, expected: total, with_blocked: withBlocked, ...more });
    // The server responds when it has dismissed all runs, which takes minutes for a million.
    const patience = total > manyRuns ? { timeoutMs: 0 } : {};
    return withApi(api, host, (client) =>
      client.ask({ method: 'POST', path: 'v1/not-repeated-runs/dismiss', about, body, ...patience }),
    );
  };
  const blocked = withBlocked ? objectIn(await dismiss({ dry_run: true })).blocked : undefined;
  const all = total + (blocked?.total ?? 0);
  if (!json) host.output.out(listText({ runs, total }, host) + (blocked ? `\n${listText(blocked, host)}` : ''));
  if (blocked !== undefined) host.output.error(await withApi(api, host, (client) => readUndoneText(client, blocked)));
  if (!yes && host.terminal.ask === null)
    throw new CliError("can't ask for confirmation without a terminal: use --yes to dismiss these runs");
  if (!yes && !(await answersYes(`Dismiss ${quantity(all, 'run')}?`, host))) {
    host.output.error('Nothing was dismissed\n');
    return;
  }
  const answer = await dismiss({});
  const result = objectIn(answer);
  host.output.out(json ? `${answer.text}\n` : `Dismissed ${quantity(numberOf(result, 'runs'), 'run')}\n`);
  const left = withBlocked ? undefined : result.blocked;
  if (left !== undefined)
    host.output.error(blockedText(left) + (await withApi(api, host, (client) => readUndoneText(client, left))));
  if (runs.some(({ stopped }) => stopped))
    host.output.error("If other jobs run after a stopped run, they haven't started for it, and aren't listed\n");
  if (job !== undefined) host.output.error(await withApi(api, host, (client) => readFailingText(client, job)));
}

const manyRuns = 10_000;

/** A dismissal settles the work, but doesn't show that the job works again. Empty if the job isn't failing. */
async function readFailingText(client: ApiClient, name: string): Promise<string> {
  const answer = await client.send({ method: 'GET', path: jobPath(name), about: `job ${visible(name)}` });
  const status = answer.status === 200 ? objectIn(answer).status : '';
  if (status !== 'failed' && status !== 'partially_failed') return '';
  return `${visible(name)} counts as failing until its next success, because its next run may fail too. To stop the alerts, find its problem with 'carillon problems', and acknowledge it\n`;
}

/** A manual run of a parent doesn't always start its children, for example if the results of other parents have expired. */
async function readUndoneText(client: ApiClient, { runs }: SomeRuns): Promise<string> {
  const undone = new Set<string>();
  for (const { job, scheduled_at: due } of runs) {
    const answer = await client.send({ method: 'GET', path: jobPath(job), about: `job ${visible(job)}` });
    if (answer.status !== 200) continue;
    const hasSucceeded = Date.parse(textOf(objectIn(answer), 'last_success')) >= Date.parse(due);
    if (!hasSucceeded) undone.add(job);
  }
  if (undone.size === 0) return '';
  return `Warning: no run has done the blocked work of ${visible([...undone].join(', '))}. Only dismiss it if nobody needs it\n`;
}

interface SomeRuns {
  readonly runs: readonly NotDoneWork[];
  readonly total: number;
}

function listText({ runs, total }: SomeRuns, host: CliHost): string {
  const more = total - Math.min(runs.length, listedNotDone);
  return notDoneTable(runs, shownTime, host) + (more > 0 ? `and ${more} more\n` : '');
}

/** Each run needs a separate command, because its job may also have blocked runs that are still needed. */
function blockedText({ runs, total }: SomeRuns): string {
  const commands = runs.map(
    ({ job, id, scheduled_at: at }) =>
      `  ${visible(`carillon jobs dismiss --job ${job} --only ${wordOf(id || at)}`)}\n`,
  );
  const title =
    total === 1 ? '1 blocked run stays listed. To dismiss it' : `${total} blocked runs stay listed. To dismiss them`;
  const more = total > runs.length ? `and ${total - runs.length} more. To list them: carillon rerun --not-done\n` : '';
  return `${title}:\n${commands.join('')}${more}To start a blocked run instead, replace dismiss with rerun\n`;
}
