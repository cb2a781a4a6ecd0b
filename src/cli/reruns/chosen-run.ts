import { visible } from '../../encoding/visible-text.ts';
import { runLimits } from '../../state/runs/limits.ts';
import { type ApiClient, objectIn } from '../client/api-client.ts';
import { CliError } from '../program/types.ts';
import { dueTimeOf } from '../runs/due-time.ts';
import type { NotDoneWork } from '../runs/not-done.ts';
import { shownParams } from '../runs/params.ts';
import { wordOf } from '../show/shell-words.ts';
import { shownTime } from '../show/table.ts';

export const onlyOption = [
  '--only <run>',
  'Only one run of --job that is not done: its ID, or its time as shown in the column DUE',
] as const;

export const keyOption = ['--key <key>', 'Only the planned run of the job with this key'] as const;

/** Returns the run that `--only` names. `filter`: query parameters of the list, including the job. */
export async function readChosenRun(
  client: ApiClient,
  filter: Readonly<Record<string, string>>,
  given: string,
): Promise<NotDoneWork> {
  const query = new URLSearchParams({ ...filter, limit: String(runLimits.listedLaunches) });
  const listed = await client.ask({ method: 'GET', path: `v1/not-repeated-runs?${query}`, about: 'the runs' });
  return findRun(objectIn(listed).runs, given);
}

/** The part of a request that selects exactly this run. */
export const selectionOf = ({ job, scheduled_at, id }: NotDoneWork) => ({ runs: [{ job, scheduled_at, id }] });

/** Tables show times without fractions of a second, so several deliveries can have the same one. */
function findRun(runs: readonly NotDoneWork[], given: string): NotDoneWork {
  const hasTime = (run: NotDoneWork): boolean =>
    [run.scheduled_at, dueTimeOf(run)]
      .flatMap((at) => [at, shownTime(at)])
      .some((time) => Date.parse(time) === Date.parse(given));
  const named = runs.filter(({ id, run, key }) => [id, run, key].includes(given));
  const found = named.length > 0 ? named : runs.filter(hasTime);
  const [first] = found;
  if (first === undefined)
    throw new CliError(
      `--only: no run that is not done has the ID or time ${visible(given)}. 'carillon status JOB' lists these runs. To drop a run that waits for the end of a pause: carillon jobs skip JOB --after-pause`,
    );
  if (found.length === 1) return first;
  const choices = found.map(({ id, run, scheduled_at: at, params }) =>
    visible(`  --only ${wordOf(run || id || at)}  ${shownParams(params)}`.trimEnd()),
  );
  throw new CliError(`--only: ${found.length} runs have this time. Choose one:\n${choices.join('\n')}`);
}
