import type { Command } from 'commander';
import { visible } from '../../encoding/visible-text.ts';
import { objectIn, withApi } from '../client/api-client.ts';
import { type ApiOptions, addApiOptions, pairsOf } from '../program/shared.ts';
import type { CliHost } from '../program/types.ts';
import { jobPath } from '../runs/attempt-requests.ts';
import { shownParams } from '../runs/params.ts';

export const dateHelp = "Such as 2026-12-24 or yesterday; if it has several cycles that day, '2026-12-24 01:00'";

interface DoneOptions extends ApiOptions {
  readonly for: string;
  readonly value?: ReadonlyMap<string, string>;
  readonly run?: true;
}

export function addDoneCommand(jobs: Command, host: CliHost): void {
  const done = jobs
    .command('done <name>')
    .description(
      'Record that you have done a step of a chain by hand, or that it is not needed. The chain then continues',
    )
    .summary('Mark a step of a chain as done')
    .usage('<name> --for <date> [options]')
    .requiredOption('--for <date>', `The date of the step. ${dateHelp}`)
    .option('--value <name=text>', 'A value for the jobs that run after it; can be repeated', pairsOf('--value'))
    .option('--run', 'Record it. Without this option, only shows what would happen');
  addApiOptions(done).action((name: string, options: DoneOptions) => markDone(name, options, host));
}

async function markDone(name: string, options: DoneOptions, host: CliHost): Promise<void> {
  const { api, json, run, value = [] } = options;
  const values = Object.fromEntries(value);
  await withApi(api, host, async (client) => {
    const body = JSON.stringify({ for: options.for, values, dry_run: run !== true });
    const answer = await client.ask({
      method: 'POST',
      path: jobPath(name, '/done'),
      about: `job ${visible(name)}`,
      body,
    });
    if (json) {
      host.output.out(`${answer.text}\n`);
      return;
    }
    const step = objectIn(answer);
    const passed = shownParams(step.values);
    const lines = [
      `${step.job} ${step.done ? 'is' : 'will be'} marked as done for ${step.for}, ${passed === '' ? 'without values' : `with ${passed}`}`,
      ...step.next.map(({ job, awaits_others: awaitsOthers, paused }) => {
        if (paused) return `${job} is paused, and follows the rule of its pause`;
        return awaitsOthers ? `${job} starts if its other parents are done too` : `${job} starts`;
      }),
    ];
    host.output.out(lines.map((line) => `${visible(line)}\n`).join(''));
    if (!step.done) host.output.error('To record this, add --run\n');
  });
}
