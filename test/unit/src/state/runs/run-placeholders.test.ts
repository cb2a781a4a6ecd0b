import { expect, it } from 'vitest';
import type { StringMap } from '../../../../../src/common/string-map.ts';
import { wallMs } from '../../../../../src/common/units.ts';
import { fillEnvironment, fillPlaceholders } from '../../../../../src/state/jobs/params.ts';
import type { AttemptStart } from '../../../../../src/state/machine/changes.ts';
import { fillRunDates } from '../../../../../src/state/runs/placeholders/fill-run-dates.ts';
import {
  placeholderLookupOf,
  resolvePlaceholders,
} from '../../../../../src/state/runs/placeholders/run-placeholders.ts';
import { testRules } from '../../../../support/api/api-harness.ts';
import { attemptStart } from '../../../../support/state/attempt-start.ts';
import { StateHarness } from '../../../../support/state/state-harness.ts';

const variables: StringMap = { region: 'eu west', list: 'a,PATH=/x', sly: '${secret.token}', up: '..' };
const scheduledAtMs = wallMs(Date.parse('2026-03-01T06:00:00.050Z'));

const resolved = (executor: string, config: StringMap, fields: Partial<AttemptStart> = {}) =>
  resolvePlaceholders(
    attemptStart(1n, { executor, executorConfig: { placeholders: 'strict', ...config }, scheduledAtMs, ...fields }),
    {
      variable: (name) => variables[name],
      defaults: () => ({ day: '${run.date}', run: '${run.attempt}', branch: 'main' }),
      fillDates: (texts) => fillRunDates(texts, testRules, { job: undefined, dueMs: scheduledAtMs }),
    },
  );

it.each([
  ['url', 'http://a/${var.region}/${run.date-1d}', 'http://a/eu%20west/2026-02-28'],
  ['body', '{"day": "${run.date:%Y%m%d}", "at": ${var.region}}', '{"day": "20260301", "at": "eu west"}'],
  ['body', '${run.scheduled_at} ${HOME} ${x.y} ${var.sly}', '2026-03-01T06:00:00.050Z ${HOME} ${x.y} ${secret.token}'],
])('variables and dates are replaced in %s: %s', (key, text, expected) => {
  const { start, problem } = resolved('http', { [key]: text }, { secrets: { values: { token: 'x' }, problem: '' } });
  expect([problem, fillPlaceholders({ [key]: text }, placeholderLookupOf(start))[key]]).toEqual([null, expected]);
});

it('the ID of the run, its attempt and the name of the job are replaced in settings and parameters', () => {
  const text = '${job.name} ${run.id} ${run.attempt} ${job.other}';
  const { start, problem } = resolved('http', { body: text }, { attempt: 2, params: { tag: text } });
  const expected = `${start.job} ${start.runStamp.toString(36)} 2 \${job.other}`;
  const { body } = fillPlaceholders({ body: text }, placeholderLookupOf(start));
  expect([problem, body, start.params?.tag]).toEqual([null, expected, expected]);
});

it('a value in env can contain commas without setting other variables', () => {
  const env = 'A=${HOME},LIST=${var.list},DAY=${run.date-1d}';
  const config = { env, env_json: '{"DAYS":"${run.date-1d},${run.date}"}' };
  expect(fillEnvironment(config, placeholderLookupOf(resolved('shell', config).start))).toEqual({
    LIST: 'a,PATH=/x',
    DAY: '2026-02-28',
    DAYS: '2026-02-28,2026-03-01',
  });
});

it.each([
  ['http', { url: 'http://a/${value.id}' }, 'no parent job has set the value id'],
  ['http', { url: 'http://a/${var.tenant}' }, 'the variable tenant does not exist'],
  ['http', { url: 'http://a/${var.up}/b' }, '.. would change the path'],
  ['http', { url: 'http://a/${run.date:yyyyMMdd}' }, 'did you mean ${run.date:%Y%m%d}?'],
  ['nats', { message: '${run.today}' }, 'is not a valid date'],
  ['kafka', { message: '${param.day}' }, 'the job has no parameter day'],
  ['shell', { env: 'A=${secret.token}' }, 'use env_secrets'],
])('a run of %s fails if a placeholder has no value: %j', (executor, config, reason) => {
  expect(resolved(executor, config).problem).toContain(reason);
});

it('a run fails if a date in a parameter has the format of another language', () => {
  expect(resolved('shell', {}, { params: { day: '${run.date-1d:yyyy-MM-dd}' } }).problem).toContain(
    'did you mean ${run.date-1d:%Y-%m-%d}?',
  );
  expect(resolved('shell', {}, { params: { day: '${run.date:summary-%Y%m%d}' } }).problem).toBeNull();
});

it.each([{}, { placeholders: 'basic' }])('a job with %j runs with its placeholders as in release 0.6', (mode) => {
  const rest = '${var.region} ${var.tenant} ${run.date} ${run.today} ${value.id} ${param.other}';
  const sent = (body: string, fields: Partial<AttemptStart> = {}) => {
    const { start, problem } = resolved('http', {}, { executorConfig: { ...mode, body }, ...fields });
    return problem ?? fillPlaceholders({ body }, placeholderLookupOf(start)).body;
  };
  expect(sent(`\${run.scheduled_at} ${rest}`)).toBe(`\${run.scheduled_at} ${rest}`);
  expect(sent(`\${param.day} \${run.scheduled_at} ${rest}`, { params: { day: '${run.date:yyyy}' } })).toBe(
    `yyyy 2026-03-01T06:00:00.050Z ${rest}`,
  );
});

it('the command of a program is never changed', () => {
  expect(resolved('shell', { command: "echo '${var.tenant}'" }).problem).toBeNull();
});

it('a missing variable is the reason why a run is refused, before and after the rules are adopted', () => {
  const state = new StateHarness();
  const params = [{ name: 'to', default: '${var.tenant}', choices: null, help: null, required: false }];
  state.setJob('a', { params });
  expect(state.run('a')).toMatchObject({ message: 'the variable tenant does not exist' });
  state.adoptRules();
  expect(state.run('a')).toMatchObject({ message: 'the variable tenant does not exist' });
});

it('a delivery expands the defaults of parameters, but not the values of its sender', () => {
  const params = { day: '${run.date}', run: '${run.attempt}', branch: '${run.date}' };
  const { start, problem } = resolved('shell', { command: 'true' }, { params, delivery: '1' });
  expect([problem, start.params]).toEqual([null, { day: '2026-03-01', run: '1', branch: '${run.date}' }]);
});
