import { readFileSync } from 'node:fs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { parse } from 'yaml';
import { wallMs } from '../../../../../src/common/units.ts';
import { readYaml } from '../../../../../src/web/pages/jobs/edit/job-yaml.ts';
import { textOf } from '../../../../support/api/api-harness.ts';
import { HttpApi } from '../../../../support/api/http-api.ts';
import { cli, noTerminal } from '../../../../support/cli/cli.ts';
import { TemporaryFolder } from '../../../../support/temporary-folder.ts';

/** A Friday. */
const nowMs = wallMs(Date.parse('2027-01-08T08:00:00Z'));
const night = '22:00-05:00';

async function start() {
  const api = await HttpApi.start();
  onTestFinished(() => api.close());
  api.harness.state.nowMs = nowMs;
  const run = (words: readonly string[], input = '') =>
    cli(words, { environment: { CARILLON_API: api.url }, nowMs }, 0, noTerminal, input);
  const apply = (keys: string) => run(['apply', '-', '--yes', '--strict'], `name: a\ncommand: work\n${keys}\n`);
  const get = (path: string) => JSON.parse(textOf(api.harness.send('GET', path)));
  const preview = (query: Record<string, string>) => get(`/v1/schedule/preview?${new URLSearchParams(query)}`);
  return { run, apply, get, preview };
}

describe('hours in a job file', () => {
  const periods = ['MON-FRI 08:00-18:00', 'SAT 09:00-12:00'];
  const listed = `schedule: "@manually"\nhours:\n  - ${periods.join('\n  - ')}`;

  it('can be a list, which is exported as a list, and is unchanged afterwards', async () => {
    const { run, apply, get } = await start();
    expect((await apply(listed)).exitCode).toBe(0);
    expect(get('/v1/jobs/a').hours).toBe(periods.join('; '));
    const folder = new TemporaryFolder();
    onTestFinished(() => folder.remove());
    await run(['jobs', 'export', folder.path, '--short']);
    const out = readFileSync(`${folder.path}/a.yaml`, 'utf8');
    expect(parse(out).hours).toEqual(periods);
    expect((await run(['apply', '-', '--yes'], out)).out).toContain('1 unchanged');
    expect((await run(['jobs', 'show', 'a'])).out).toContain('SAT 09:00-12:00');
  });

  it('can be a list in the YAML view', () => {
    expect(JSON.stringify(readYaml(`name: a\ncommand: work\n${listed}`, 'global'))).toContain(periods.join('; '));
  });

  it.each([
    ['22-5', 'did you mean "22:00-05:00"?'],
    ['[MON 22-5, SAT]', 'did you mean'],
    ['[]', 'hours'],
    ['[{ from: 22 }]', 'hours'],
  ])('are refused if they are %s', async (hours, message) => {
    const { exitCode, error } = await (await start()).apply(`schedule: "@manually"\nhours: ${hours}`);
    expect(error).toContain(message);
    expect(exitCode).not.toBe(0);
  });
});

it.each([
  ['0 9 * * *', night, ['each run waits until 22:00, because it is due outside the hours']],
  ['*/15 * * * *', night, ['due times outside the hours are left out, first 08:15 on Fri 8 January']],
  ['0 9 * * *', 'MON-FRI 08:00-18:00', ['due times outside the hours are left out, first 09:00 on Sat 9 January']],
  [
    '0 3 1 * *',
    'except SUN 02:00-04:00',
    ['runs that are due outside the hours wait: the run of 03:00 on Sun 1 August starts at 04:00'],
  ],
  ['0 23 * * *', night, []],
])('apply says what happens to %j with the hours %j', async (schedule, hours, notes) => {
  const { apply } = await start();
  const { exitCode, error } = await apply(`schedule: "${schedule}"\ntimezone: UTC\nhours: ${hours}`);
  expect(error.split('\n').filter((line) => line.includes('the hours'))).toEqual(
    notes.map((note) => expect.stringContaining(note)),
  );
  expect(exitCode).toBe(0);
});

it('apply and jobs next show when a run that is due outside the hours starts', async () => {
  const { run, apply } = await start();
  const { out } = await apply(`schedule: "0 9,10 * * *"\ntimezone: Europe/London\nhours: ${night}`);
  expect(out).toContain('first run: 2027-01-08T22:00:00Z');
  expect((await run(['jobs', 'next', 'a', '-n', '2'])).out.split('\n')).toEqual([
    '2027-01-08T10:00:00Z (waits until 2027-01-08T22:00:00Z)',
    '2027-01-09T09:00:00Z (outside the hours)',
    '2027-01-09T10:00:00Z (waits until 2027-01-09T22:00:00Z)',
    '',
  ]);
});

describe('a preview with hours', () => {
  it('has one entry for all times that they leave out in a row', async () => {
    const { preview } = await start();
    expect(preview({ spec: '* * * * * *', tz: 'Europe/Berlin', hours: night, n: '1' })).toEqual({
      next: ['2027-01-08T22:00:00+01:00'],
      left_out: [
        {
          time: '2027-01-08T09:00:01+01:00',
          until: '2027-01-08T21:59:59+01:00',
          why: 'outside the hours',
          by: 'hours',
        },
      ],
    });
  });

  it('leaves out nothing with latest_only: false', async () => {
    const { preview } = await start();
    const next = ['2027-01-08T09:00:00Z', '2027-01-08T10:00:00Z'];
    expect(preview({ spec: '0 0 * * * *', hours: night, latest_only: 'false', n: '2' })).toEqual({
      next,
      waiting: next.map((time) => ({ time, starts_at: '2027-01-08T22:00:00Z' })),
    });
  });

  it('is refused if they are invalid', async () => {
    const { preview } = await start();
    expect(preview({ spec: '@daily', hours: '10pm-5am' }).message).toContain('did you mean "22:00-05:00"?');
  });
});
