import { expect, it } from 'vitest';
import { contentOfText, jobsInText } from '../../../../../src/cli/jobs/apply/job-files.ts';
import { writeJob } from '../../../../../src/state/jobs/spelling/write-job.ts';
import { ApiHarness } from '../../../../support/api/api-harness.ts';

const fileWith = (line: string): string => `name: a\nschedule: "@daily"\n${line}\n`;

it.each([
  ['command: post --to #ops && touch done', [expect.stringMatching(/as a comment.*"command: \|"/)]],
  ['command: ! grep -q x f', [expect.stringMatching(/removes the !.*"command: \|"/)]],
  ['command: post # to everyone', []],
  ['command: "post --to #ops"', []],
])('notes if YAML changes %s', (line, notes) => {
  expect(contentOfText(fileWith(line), false).notes).toEqual(notes);
});

it.each(['command: curl -H "A: b" URL', 'command: [ -f x ] && y'])('says how to write %s', (line) => {
  expect(() => jobsInText(fileWith(line), false)).toThrow('Write "command: |"');
});

it.each([
  [`body: '{"a": 1}'`, '["Content-Type: application/json"]'],
  [`body: '{"a": 1}'\nheaders: { Content-Type: text/plain }`, '["Content-Type: text/plain"]'],
  ['body: a=1', undefined],
])('gives %j the headers %s', (lines, headers) => {
  const [job] = jobsInText(fileWith(`url: http://shop\nmethod: POST\n${lines}`), false);
  expect(Reflect.get(Object(job?.executor_config), 'headers')).toBe(headers);
});

it('stores the default window for a catchup that names none, and exports it in the same words', () => {
  const api = new ApiHarness();
  const [job = {}] = jobsInText(fileWith('command: work\ncatchup: once'), false);
  expect(api.send('POST', '/v1/jobs', { body: JSON.stringify(job) }).status).toBe(201);
  expect(api.state.job('a').catchup).toMatchObject({ policy: 'once', window: 'default' });
  expect(writeJob(job).catchup).toBe('once');
  const ofApi = { policy: 'once', window: '60s' };
  expect(writeJob({ ...job, catchup: ofApi }).catchup).toEqual(ofApi);
});

it.each([
  [{ after: { jobs: ['a'] }, schedule: '0 0 6 1 6 *' }, true],
  [{ after: { jobs: ['a'] }, schedule: '@manually' }, false],
  [{ parent_job: 'a', schedule: '@daily' }, false],
])('warns of an ignored schedule in %j: %s', (keys, isWarned) => {
  const api = new ApiHarness();
  api.state.setJob('a', {});
  const job = { name: 'b', executor: 'shell', executor_config: { command: 'work' }, ...keys };
  const { headers } = api.send('POST', '/v1/jobs', { body: JSON.stringify(job) });
  expect(JSON.stringify(headers).includes('schedule is ignored')).toBe(isWarned);
});
