import { beforeEach, expect, it } from 'vitest';
import { type WallMs, wallMs } from '../../../../../src/common/units.ts';
import { mailTexts } from '../../../../../src/notifications/message-texts.ts';
import { summaryNotification } from '../../../../../src/notifications/run-summary.ts';
import { ApiHarness, textOf } from '../../../../support/api/api-harness.ts';

const at = (hour: number, minute = 0): WallMs => wallMs(Date.UTC(2026, 10, 21, hour, minute));
let api: ApiHarness;

const put = (summary: object, name = 'night') =>
  api.send('PUT', `/v1/summaries/${name}`, {
    body: JSON.stringify({ at: '07:30', to: ['ops@example.com'], ...summary }),
  });

function run(name: string, atMs: WallMs, outcome: 'success' | 'failed', output = ''): void {
  api.state.nowMs = atMs;
  api.state.launch(name, 0);
  api.state.assignAll();
  for (const record of api.state.running(name)) api.state.finish(record, outcome, output);
}

beforeEach(() => {
  api = new ApiHarness();
  api.state.nowMs = at(-6);
});

it('"Send now" sends what failed, what did not run and what is running, with links', () => {
  for (const name of ['backup', 'import', 'report']) api.state.setJob(name, { schedule: '0 0 * * * *', owner: 'Data' });
  api.state.setJob('other', { schedule: '0 0 * * * *' });
  put({ since: '00:00', owner: 'Data' });
  run('backup', at(1), 'failed', 'exit status 1\ndisk full\n');
  run('other', at(1), 'failed');
  run('report', at(2), 'failed');
  run('report', at(3), 'success');
  api.state.launch('import', 0);
  api.state.assignAll();
  api.state.nowMs = at(5);
  const answer = api.send('POST', '/v1/summaries/night/send');
  expect(JSON.parse(textOf(answer)).text).toMatch(/^Data: 1 open problem, 1 job failed/);
  const [sent] = api.summaries;
  if (sent === undefined) throw new Error('nothing was sent');
  expect(sent.to).toEqual(['mail:ops@example.com']);
  const options = { prefix: '', publicUrl: 'https://jobs.example.com/' };
  const { subject, text } = mailTexts(summaryNotification(sent.message), { title: '', times: null }, options);
  expect(subject).toMatchInlineSnapshot(
    `"Data: 1 open problem, 1 job failed, 2 runs not done, 1 run still running, 1 run succeeded"`,
  );
  expect(text.replace(/runs\/\d+-n0/g, 'runs/ID').replace(/problems\/\w{8}/g, 'problems/ID')).toMatchInlineSnapshot(`
    "Data: 1 open problem, 1 job failed, 2 runs not done, 1 run still running, 1 run succeeded

    Runs from 00:00 to 05:00 (UTC) of Data

    Open problems:
    - disk full (backup; since 01:00)
      https://jobs.example.com/ui/problems/ID

    Failed:
    - backup (due at 01:00): disk full
      https://jobs.example.com/ui/problems/ID

    Not done:
    - backup (due at 01:00)
      https://jobs.example.com/ui/jobs/backup
    - report (due at 02:00)
      https://jobs.example.com/ui/jobs/report

    Still running:
    - import on n0 (for 2 h)
      https://jobs.example.com/ui/jobs/import/runs/ID

    Failed, but succeeded later:
    - report (due at 02:00, succeeded at 03:00)
      https://jobs.example.com/ui/problems/ID

    https://jobs.example.com/ui/runs?range=2026-11-21T00%3A00%3A00.000Z%2F2026-11-21T05%3A00%3A00.000Z&owner=Data
    "
  `);
});

it.each<[string, object, string]>([
  ['an invalid time', { at: '7:30 pm' }, 'not a time of day; expected a time such as 07:30'],
  ['an unknown time zone', { timezone: 'Berlin' }, 'timezone:'],
  ['no recipients', { to: [] }, 'at least one recipient'],
  ['a ping', { to: ['ping:https://x.example'] }, 'cannot receive a summary'],
  ['an unknown webhook', { to: ['webhook:chat'] }, 'the webhook chat does not exist'],
])('a summary with %s is refused', (_, summary, problem) => {
  const answer = put(summary);
  expect([answer.status, JSON.parse(textOf(answer)).message]).toEqual([400, expect.stringContaining(problem)]);
});
