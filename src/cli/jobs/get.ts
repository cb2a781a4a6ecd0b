import type { Command } from 'commander';
import { numberOf, textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { type Placement, withStatedTags } from '../../state/jobs/spelling/implied-tags.ts';
import type { AnyJob } from '../client/answer-types.ts';
import { listOf, objectIn, withApi } from '../client/api-client.ts';
import { timeFormatFor } from '../client/time-zones.ts';
import { type ApiOptions, addApiOptions, secretsTexts } from '../program/shared.ts';
import type { CliHost } from '../program/types.ts';
import { jobPath } from '../runs/attempt-requests.ts';
import { healthText } from '../runs/not-done.ts';
import { isPausedAnywhere, markedNext, pausedText } from '../schedules/next.ts';
import type { TimeFormat } from '../show/time-zone.ts';
import { quantity } from '../show/words.ts';
import { jobYaml } from './apply/job-yaml.ts';
import { readPlacement } from './cluster-facts.ts';
import { warningsOf } from './job-checks.ts';

interface GetOptions extends ApiOptions {
  readonly secrets?: true;
}

export function addGetCommand(jobs: Command, host: CliHost): void {
  addApiOptions(
    jobs
      .command('get <name>')
      .description('Show a job in YAML, as accepted by jobs apply')
      .usage('<name> [options]')
      .option(...secretsTexts),
  ).action((name: string, options: GetOptions) => getJob(name, options, host));
}

async function getJob(name: string, { api, json, secrets }: GetOptions, host: CliHost): Promise<void> {
  await withApi(api, host, async (client) => {
    const answer = await client.ask({
      method: 'GET',
      path: `${jobPath(name)}?health=true${secrets ? '&secrets=shown' : ''}`,
      about: `job ${visible(name)}`,
    });
    const job = objectIn(answer);
    if (json) host.output.out(`${answer.text}\n`);
    else host.output.out(jobDocument(job, await timeFormatFor(client, name), await readPlacement(client)));
    host.output.error(await warningsOf(client, [job], host));
  });
}

/**
 * Formats a job as a file for `jobs apply`: the settings as YAML, preceded by comments with the values that the server
 * has computed.
 */
export function jobDocument(job: AnyJob, time: TimeFormat, placement: Placement): string {
  const children = listOf(job, 'dependent_jobs');
  const facts = [
    ['status', healthText(job) || 'not run yet'],
    ['not done', job.not_repeated === undefined ? '' : quantity(numberOf(job, 'not_repeated'), 'run')],
    ['runs', `${numberOf(job, 'success_count')} succeeded, ${numberOf(job, 'error_count')} failed`],
    ['last success', time(textOf(job, 'last_success'))],
    ['last error', time(textOf(job, 'last_error'))],
    ['next', markedNext(job, time)],
    ['paused', isPausedAnywhere(job) ? pausedText(job) : ''],
    ['waiting deliveries', job.waiting_deliveries === undefined ? '' : String(job.waiting_deliveries)],
    ['children', children.join(', ')],
  ] as const;
  const comments = facts.filter(([, text]) => text !== '').map(([title, text]) => `# ${title}: ${visible(text)}\n`);
  return `${comments.join('')}${jobYaml(withStatedTags(job, placement), 'short')}`;
}
