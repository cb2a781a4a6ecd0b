import type { Command } from 'commander';
import { textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import type { Answer } from '../client/answer-types.ts';
import { objectIn, objectsOf, withApi } from '../client/api-client.ts';
import { readUndeliveredText } from '../notifications/recipient-texts.ts';
import { incidentText } from '../problems/incident.ts';
import { type ApiOptions, addApiOptions, showAnswer } from '../program/shared.ts';
import { CliError, type CliHost } from '../program/types.ts';
import { type Column, painter, renderTable, shownTime } from '../show/table.ts';
import { timesIn } from '../show/time-zone.ts';
import { jobPath } from './attempt-requests.ts';
import { readNotDoneText } from './not-done.ts';
import { commandForKey, explainKey, readPlannedRun } from './planned-key.ts';
import { readPlanLines } from './planned-runs.ts';

const columns: readonly Column[] = ['WHEN', 'WHAT', 'DETAILS'];

export function addWhyCommand(program: Command, host: CliHost): void {
  const why = program
    .command('why <job> [time]')
    .description("Explain why a job ran or didn't run at a certain time, by default its latest due time")
    .usage('<job> [time] [options]')
    .option('--key <key>', 'Instead of a time: explain the planned run with this key')
    .addHelpText(
      'after',
      "\nTimes: a full time such as 2026-12-24T03:00:00Z or, in the job's time zone, 03:00,\n'yesterday 03:00' or '2026-12-24 03:00'",
    );
  addApiOptions(why).action(
    (job: string, time: string | undefined, options: ApiOptions & { readonly key?: string }) => {
      const { key, api, json } = options;
      if (key === undefined) return explain(job, time, options, host);
      if (time !== undefined) throw new CliError("why: --key selects one run, so it can't be combined with a time");
      return withApi(api, host, async (client) => {
        const answer = await readPlannedRun(client, job, key);
        if (json) host.output.out(`${answer.text}\n`);
        else await explainKey(client, objectIn(answer), host);
      });
    },
  );
}

async function explain(job: string, time: string | undefined, options: ApiOptions, host: CliHost): Promise<void> {
  const query = new URLSearchParams(time === undefined ? {} : { at: time });
  const path = `${jobPath(job, '/why')}?${query}` as const;
  await showAnswer({ path, about: `job ${visible(job)}` }, options, host, async (answer, client) => {
    const explanation = objectIn(answer);
    const asked = `${visible(job)}, ${shownTime(textOf(explanation, 'at'))}`;
    const sentences = [textOf(explanation, 'answer'), textOf(explanation, 'detail')].filter((text) => text !== '');
    host.output.out(`${asked}\n${sentences.map((text) => `${visible(text)}.`).join('\n')}\n\n`);
    host.output.out(renderTable(columns, objectsOf(explanation, 'facts').map(factRow), painter(host)));
    if (explanation.key !== undefined)
      host.output.out(
        `\nThis is about one planned run, and other keys may have the same time. For its details: ${commandForKey('why', job, explanation.key)}\n`,
      );
    if (time === undefined || explanation.not_repeated !== undefined)
      host.output.out(await readNotDoneText(client, { job }, timesIn(textOf(explanation, 'timezone')), host));
    host.output.out(await readUndeliveredText(client, job));
    if (time !== undefined) return;
    for (const line of await readPlanLines(client, job)) host.output.out(`\n${line}\n`);
    const current = await client.send({ method: 'GET', path: jobPath(job), about: `job ${visible(job)}` });
    if (current.status === 200)
      host.output.out(await incidentText(client, objectIn(current), textOf(explanation, 'timezone'), host));
  });
}

const factRow = (fact: Answer<'GET /v1/jobs/{job}/why'>['facts'][number]) => [
  shownTime(textOf(fact, 'at')),
  textOf(fact, 'kind').replaceAll('_', ' '),
  textOf(fact, 'text'),
];
