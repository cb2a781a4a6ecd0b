import { numberOf, textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import type { Answer } from '../client/answer-types.ts';
import { listOf, objectsOf } from '../client/api-client.ts';
import type { CliHost } from '../program/types.ts';
import { dueTimeOf } from '../runs/due-time.ts';
import { shownParams } from '../runs/params.ts';
import { largestGroups, singleRows, someJobs, someNames } from '../show/groups.ts';
import { type Column, type Paint, painter, renderTable, shownTime } from '../show/table.ts';
import { quantity } from '../show/words.ts';

type Plan = Answer<'POST /v1/reruns/plan'>;

const runs: Column = { title: 'RUNS', align: 'right' };

/** Prints which runs a rerun would repeat, and which it leaves out. Long lists are grouped by reason. */
export function showPlan(plan: Plan, host: CliHost): void {
  const paint = painter(host);
  const steps = objectsOf(plan, 'steps');
  const following = objectsOf(plan, 'following_runs');
  // The API also reports a blocked run as left out, because its parent starts it, and not the rerun.
  const followers = new Set(following.map(({ job }) => job));
  const leftOut = objectsOf(plan, 'left_out').filter(
    ({ job, reason }) => !followers.has(job) || !reason.startsWith('starts when '),
  );
  const hidden = numberOf(plan, 'hidden_runs');
  const notes = objectsOf(plan, 'notes');
  const tables = [stepsText(steps, paint), followingText(following, paint), leftOutText(leftOut, paint)];
  host.output.out(tables.filter((table) => table !== '').join('\n'));
  for (const { job, runs } of plan.further_runs ?? [])
    host.output.out(
      `And ${quantity(runs, 'further planned run')} of ${visible(job)}${following.length > 0 ? ', with the jobs that follow them' : ''}\n`,
    );
  if (hidden > 0) host.output.out(`Followed by ${quantity(hidden, 'run')} of jobs that you may not see\n`);
  host.output.error(notesText(notes));
  host.output.error(selectionHint(leftOut));
  if (Math.max(steps.length, following.length, leftOut.length, notes.length) > singleRows)
    host.output.error('To list each run, add --json\n');
}

/** The server's reasons are also shown in the web interface, so they name no options. */
function selectionHint(leftOut: Readonly<Plan['left_out']>): string {
  const run = leftOut.find(({ reason }) => reason.includes('select it'));
  if (run === undefined) return '';
  return `To select a run that is left out: carillon rerun --job ${visible(run.job)} --only ${shownTime(run.from)}\n`;
}

/** The last columns are omitted if they would be empty. */
const stepColumns: readonly Column[] = [
  'SCHEDULED',
  'JOB',
  'OUTCOME',
  'KEY',
  'NOT DONE ON',
  'PARAMETERS',
  'FROM PARENTS',
  'TRIGGERS',
];

const outcomeOf = (step: Plan['steps'][number]): string => step.listed_as ?? textOf(step, 'outcome');

function stepsText(steps: Readonly<Plan['steps']>, paint: Paint): string {
  if (steps.length === 0) return '';
  if (steps.length > singleRows) {
    const rows = largestGroups(steps, outcomeOf).groups.map(({ key, items }) => {
      const times = items.map((step) => shownTime(dueTimeOf(step))).sort();
      return [key, String(items.length), times[0] ?? '', times.at(-1) ?? '', someJobs(items)];
    });
    return renderTable(['OUTCOME', runs, 'FIRST', 'LAST', 'JOBS'], rows, paint);
  }
  const rows = steps.map((step) => [
    shownTime(dueTimeOf(step)),
    textOf(step, 'job'),
    outcomeOf(step),
    step.key ?? '',
    someNames(step.missing_nodes ?? []),
    shownParams(step.params),
    shownParams(step.parent_input),
    listOf(step, 'triggers').join(' '),
  ]);
  const isShown = stepColumns.map((_, at) => at < 3 || rows.some((row) => row[at] !== ''));
  return renderTable(
    stepColumns.filter((_, at) => isShown[at]),
    rows.map((row) => row.filter((_, at) => isShown[at])),
    paint,
  );
}

function followingText(following: Readonly<Plan['following_runs']>, paint: Paint): string {
  if (following.length === 0) return '';
  if (following.length > singleRows)
    return `Followed by ${quantity(following.length, 'run')} of ${visible(someJobs(following))}\n`;
  const rows = following.map(({ job, cycle_at: at, after_pause: waits }) => [
    waits ? `${job}, after its pause` : job,
    shownTime(at),
  ]);
  return renderTable(['FOLLOWED BY', 'FOR'], rows, paint);
}

function leftOutText(leftOut: Readonly<Plan['left_out']>, paint: Paint): string {
  if (leftOut.length === 0) return '';
  const { groups, more } =
    leftOut.length > singleRows
      ? largestGroups(leftOut, (one) => textOf(one, 'reason'))
      : { groups: leftOut.map((one) => ({ key: textOf(one, 'reason'), items: [one] })), more: 0 };
  const rows = groups.map(({ key, items }) => [
    someJobs(items),
    String(items.reduce((sum, one) => sum + numberOf(one, 'runs'), 0)),
    items.map((one) => shownTime(textOf(one, 'from'))).sort()[0] ?? '',
    key,
  ]);
  const rest = more === 0 ? '' : `and ${quantity(more, 'more reason')}\n`;
  return `${renderTable(['LEFT OUT', runs, 'FIRST', 'REASON'], rows, paint)}${rest}`;
}

function notesText(notes: Readonly<Plan['notes']>): string {
  if (notes.length <= singleRows)
    return notes.map(({ job, message }) => `${visible(job)}: ${visible(message)}\n`).join('');
  const { groups, more } = largestGroups(notes, ({ message }) => message);
  const lines = groups.map(({ key, items }) => `${visible(someJobs(items))}: ${visible(key)}\n`);
  return `${lines.join('')}${more === 0 ? '' : `and ${quantity(more, 'more note')}\n`}`;
}
