import type { Command } from 'commander';
import { numberOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { runLimits } from '../../state/runs/limits.ts';
import { objectIn, withApi } from '../client/api-client.ts';
import { wordOf } from '../crontabs/switch-steps.ts';
import { type ApiOptions, addApiOptions, answersYes } from '../program/shared.ts';
import { CliError, type CliHost } from '../program/types.ts';
import { shownParams } from '../runs/params.ts';
import { listedUnrepeated, type Unrepeated, unrepeatedTable } from '../runs/unrepeated.ts';
import { shownTime } from '../show/table.ts';
import { quantity } from '../show/words.ts';

interface DismissOptions extends ApiOptions {
  readonly job?: string;
  readonly run?: string;
  readonly owner?: string;
  readonly problem?: string;
  readonly earlier?: true;
  readonly yes?: true;
}

export function addDismissCommand(jobs: Command, host: CliHost): void {
  const dismiss = jobs
    .command('dismiss')
    .description(
      'Remove runs whose work is not done from the list, because nobody needs them. Reruns then leave them out',
    )
    .summary('Dismiss work that is not done')
    .option('--job <name>', 'Only the runs of this job')
    .option('--run <run>', 'Only one run of --job: its ID, or its time as shown in the column DUE')
    .option('--owner <owner>', 'Only the runs of jobs of this owner')
    .option('--problem <id>', 'Only the runs of this problem')
    .option('--earlier', 'Only runs from before a success of their job')
    .option('--yes', 'Dismiss the runs without asking for confirmation');
  addApiOptions(dismiss).action((options: DismissOptions) => dismissRuns(options, host));
}

async function dismissRuns(
  { job, run, owner, problem, earlier, yes, json, api }: DismissOptions,
  host: CliHost,
): Promise<void> {
  const about = 'the runs';
  const filter = { ...(job && { job }), ...(owner && { owner }), ...(problem && { problem }) };
  // An empty variable in a script must not select all jobs.
  if ([job, run, owner, problem].includes(''))
    throw new CliError('jobs dismiss: --job, --run, --owner and --problem must not be empty');
  if (run !== undefined && job === undefined) throw new CliError('jobs dismiss: --run requires --job');
  const query = new URLSearchParams({
    limit: String(run === undefined ? listedUnrepeated : runLimits.listedLaunches),
    ...filter,
    ...(earlier && { earlier: 'true' }),
  });
  const listed = await withApi(api, host, (client) =>
    client.ask({ method: 'GET', path: `v1/not-repeated-runs?${query}`, about }),
  );
  const all = objectIn(listed);
  const chosen = run === undefined ? null : findRun(all.runs, run);
  const { runs, total } = chosen === null ? all : { runs: [chosen], total: 1 };
  if (total === 0) {
    if (json) host.output.out(`${JSON.stringify({ runs: 0, jobs: 0 })}\n`);
    else host.output.error('There is nothing to dismiss\n');
    return;
  }
  if (!json) host.output.out(unrepeatedTable(runs, shownTime, host));
  if (!yes && host.terminal.ask === null)
    throw new CliError("can't ask for confirmation without a terminal: use --yes to dismiss these runs");
  if (!yes && !(await answersYes(`Dismiss ${quantity(total, 'run')}?`, host))) {
    host.output.error('Nothing was dismissed\n');
    return;
  }
  const selector = { owner, names: job === undefined ? undefined : [job] };
  const selection =
    chosen === null
      ? { selector, problem, earlier }
      : { runs: [{ job, scheduled_at: chosen.scheduled_at, id: chosen.id }] };
  const body = JSON.stringify({ ...selection, expected: total });
  const answer = await withApi(api, host, (client) =>
    client.ask({ method: 'POST', path: 'v1/not-repeated-runs/dismiss', about, body }),
  );
  host.output.out(json ? `${answer.text}\n` : `Dismissed ${quantity(numberOf(objectIn(answer), 'runs'), 'run')}\n`);
}

/** Tables show times without fractions of a second, so several deliveries can have the same one. */
function findRun(runs: readonly Unrepeated[], given: string): Unrepeated {
  const hasTime = ({ scheduled_at: at }: Unrepeated): boolean =>
    [at, shownTime(at)].some((time) => Date.parse(time) === Date.parse(given));
  const named = runs.filter(({ id, run }) => given === id || given === run);
  const found = named.length > 0 ? named : runs.filter(hasTime);
  const [first] = found;
  if (first === undefined) throw new CliError(`--run: no run that is not done has the ID or time ${visible(given)}`);
  if (found.length === 1) return first;
  const choices = found.map(({ id, run, scheduled_at: at, params }) =>
    visible(`  --run ${wordOf(id || run || at)}  ${shownParams(params)}`.trimEnd()),
  );
  throw new CliError(`--run: ${found.length} runs have this time. Choose one:\n${choices.join('\n')}`);
}
