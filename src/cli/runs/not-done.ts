import { textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { runWord } from '../../state/runs/explanations/run-words.ts';
import type { Answer, AnyJob } from '../client/answer-types.ts';
import { type ApiClient, objectIn } from '../client/api-client.ts';
import type { CliHost } from '../program/types.ts';
import { wordOf } from '../show/shell-words.ts';
import { painter, renderTable } from '../show/table.ts';
import type { TimeFormat } from '../show/time-zone.ts';
import { quantity } from '../show/words.ts';
import { dueTimeOf } from './due-time.ts';
import { shownParams } from './params.ts';

/** Returns the verdict of a job in words. A job that was read without `health` only has its status, which may be empty. */
export const healthText = (job: AnyJob): string => textOf(job, 'verdict_text') || runWord(textOf(job, 'status'));

export type NotDoneWork = Answer<'GET /v1/not-repeated-runs'>['runs'][number];

/** Number of runs that are listed below other information. */
export const listedNotDone = 10;

/** Requests can share a time. Without a key or parameters, only the ID that `--only` accepts tells them apart. */
function identifyRequest({ id, run, key, params }: NotDoneWork): readonly string[] {
  const marks = [key ? `key ${key}` : '', shownParams(params)].filter((text) => text !== '');
  return marks.length > 0 || !id ? marks : [`ID ${wordOf(run ?? id)}`];
}

/** Returns a table of runs whose work is not done. */
export function notDoneTable(runs: readonly NotDoneWork[], time: TimeFormat, host: CliHost): string {
  const rows = runs.slice(0, listedNotDone).map((run) => {
    const { job, state, nodes, reason } = run;
    const details = [...identifyRequest(run), nodes && `on ${nodes.join(', ')}`, reason];
    return [job, time(dueTimeOf(run)), runWord(state, run), details.filter((text) => text).join('; ')];
  });
  return renderTable(['NOT DONE', 'DUE', 'STATE', 'DETAILS'], rows, painter(host));
}

interface Listed {
  readonly total: number;
  readonly runs: readonly NotDoneWork[];
  readonly earlier?: number;
  /** False if the earlier runs may be for other customers or payments, which `latest_only` would settle too. */
  readonly suggestsLatestOnly?: boolean;
  /** Whether the server offers a rerun of the whole list, which it also does while their jobs are running. */
  readonly offersRerun?: boolean;
  /** Runs that are only counted, because the output already has a row for them. */
  readonly isShown?: ((run: NotDoneWork) => boolean) | undefined;
  readonly maxRows?: number;
}

/** Describes the runs whose work is missing. `selection`: the options of `rerun` that select them. */
export function notDoneText(
  { total, runs, earlier = 0, suggestsLatestOnly, offersRerun, isShown, maxRows = listedNotDone }: Listed,
  selection: string,
  time: TimeFormat,
  host: CliHost,
): string {
  if (total === 0) return '';
  const dismiss = ['carillon jobs dismiss', visible(selection).replace('--not-done', '').trim()].join(' ').trim();
  const plan = `carillon rerun ${visible(selection)}`;
  const advice = suggestsLatestOnly
    ? '. If a later run makes earlier ones unnecessary, set latest_only: true in the job'
    : '';
  const aboutEarlier =
    earlier === 0 ? '' : `${quantity(earlier, 'earlier run')} not done, from before a success${advice}\n`;
  const current = runs.filter((run) => run.is_earlier !== true);
  if (current.length === 0 && earlier > 0) return `\n${aboutEarlier}To see what can be repeated: ${plan}\n`;
  const rows = current.filter((run) => !isShown?.(run)).slice(0, maxRows);
  const unlisted = total - earlier - rows.length;
  const aboutUnlisted = unlisted > 0 ? `and ${unlisted} more\n` : '';
  const aboutCurrent =
    rows.length === 0 ? `${quantity(unlisted, 'run')} not done\n` : notDoneTable(rows, time, host) + aboutUnlisted;
  const table = aboutCurrent + aboutEarlier;
  const repeatable = runs.filter(({ actions }) => actions.includes('rerun')).length;
  // The command dismisses all runs, also those that the list leaves out and that a rerun could repeat.
  if (repeatable === 0 && runs.length === total && !offersRerun)
    return `\n${table}Carillon can't repeat ${total === 1 ? 'this run' : 'these runs'}. To remove ${total === 1 ? 'it' : 'them'} from the list: ${dismiss}\n`;
  const all = total === 1 ? 'this run' : `${total > rows.length ? 'all' : 'these'} ${total} runs`;
  const which = repeatable === runs.length ? all : 'the runs that Carillon can start';
  return `\n${table}To repeat ${which}: ${plan}\n`;
}

interface Wanted {
  readonly job?: string | undefined;
  readonly owner?: string | undefined;
  readonly limit?: number;
  /** Jobs whose problems are printed above, so that their runs need no rows. */
  readonly shownJobs?: Promise<ReadonlySet<string>>;
}

/** Number of runs among which those of other jobs than `shownJobs` are searched. */
const searchedNotDone = 500;

/** The same for a job, an owner or the whole cluster. Empty if the server doesn't list such runs, like Dkron. */
export async function readNotDoneText(
  client: ApiClient,
  { job, owner, limit = listedNotDone, shownJobs }: Wanted,
  time: TimeFormat,
  host: CliHost,
): Promise<string> {
  // Otherwise, the earlier runs of a job that works again could take the place of more urgent ones.
  const query = new URLSearchParams({
    limit: String(shownJobs === undefined ? limit : searchedNotDone),
    earlier: 'false',
    ...(job && { job }),
    ...(owner && { owner }),
  });
  const answer = await client.send({ method: 'GET', path: `v1/not-repeated-runs?${query}`, about: 'the runs' });
  const selection = ['--not-done', job && `--job ${job}`, owner && `--owner ${wordOf(owner)}`];
  if (answer.status !== 200) return '';
  const { total, runs, rerun, earlier, earlier_with_input: withInput, manual_success_at: manualAt } = objectIn(answer);
  const shown = await shownJobs;
  const listed = notDoneText(
    {
      total: total + earlier,
      runs,
      earlier,
      suggestsLatestOnly: withInput === 0,
      offersRerun: rerun !== undefined,
      maxRows: limit,
      isShown: (run) => shown?.has(run.job) === true,
    },
    selection.filter((one) => one).join(' '),
    time,
    host,
  );
  if (job === undefined || manualAt === undefined) return listed;
  // Without --only, the command would also dismiss the work that the manual run hasn't done.
  const dismiss = `carillon jobs dismiss --job ${visible(job)}${total + earlier > 1 ? ' --only DUE' : ''}`;
  return `${listed}A manual run succeeded at ${time(manualAt)}. If it did the same work, dismiss that work instead: ${dismiss}\n`;
}
