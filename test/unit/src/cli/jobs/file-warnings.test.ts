import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { stringify } from 'yaml';
import { contentOfText } from '../../../../../src/cli/jobs/apply/job-files.ts';
import { planWrite } from '../../../../../src/cli/jobs/apply/plan.ts';
import { wallMs } from '../../../../../src/common/units.ts';
import { decodeJob, submittedJob } from '../../../../../src/state/jobs/definition/job-json.ts';
import { jobWarnings, type WarningContext } from '../../../../../src/state/jobs/definition/job-warnings.ts';
import { testRules } from '../../../../support/api/api-harness.ts';

type Keys = Readonly<Record<string, unknown>>;
type Cluster = Partial<WarningContext>;

/** Returns the warnings about a file with one job. Throws if the file is invalid. */
function warningsOf(keys: Keys, cluster: Cluster = {}): readonly string[] {
  const { outer = {}, ...own } = keys;
  const file = Object.assign({ jobs: [{ name: 'a', schedule: '@hourly', ...own }] }, outer);
  const {
    jobs: [job = {}],
    warnings,
  } = contentOfText(stringify(file), false);
  const write = planWrite('a', '', job, undefined, testRules);
  const decoded = decodeJob(Buffer.from(JSON.stringify(job)));
  if (typeof write === 'string' || !decoded.ok) throw new Error(String(write));
  const context = { rules: testRules, nowMs: wallMs(Date.UTC(2026, 10, 21)), nodes: null, ...cluster };
  return [...warnings, ...jobWarnings(submittedJob(decoded.value), context)];
}

/** Returns the part of a warning that the first group matches. */
const part = (warning: string, pattern: RegExp): string => pattern.exec(warning)?.[1] ?? 'no advice';
const meant = (warning: string): string => part(warning, /did you mean (.*?)\?(?: |$)/);
/** Adds the setting that the warning tells the user to set. */
const set = (warning: string): Keys => JSON.parse(`{${part(warning, /set ("\w+": "[^"]*")/)}}`);
const schedule = (warning: string): Keys => ({ schedule: JSON.parse(part(warning, /(?:mean|use|write) ("[^"]*")/)) });
const param = (warning: string): Keys => ({ params: [JSON.parse(part(warning, /add (\{.*\}) to params/))] });
const variable = (warning: string): Keys => ({ command: `echo ${part(warning, /use .*?(\$[A-Z_]+)/)}` });
const paramAndVariable = (warning: string): Keys => ({ ...param(warning), ...variable(warning) });
const recipient = (notify: Keys) => (warning: string) => ({
  notify: { ...notify, to: [`${part(warning, /begins with "(.*)"/)}mail:ann@example.com`] },
});

const date = { command: 'date' };
const call = { url: 'http://a.example/', method: 'POST' };
const long = (executor: string, settings: Keys): Keys => ({ executor, executor_config: settings });
const onFailure = { to: ['failure:mail:ann@example.com'] };

/** A file, and the keys that a user changes who follows its warning. */
const fileCases: readonly (readonly [Keys, (warning: string) => Keys])[] = [
  [long('shell', { command: 'rm -f *.tmp' }), set],
  [long('shell', { command: 'first & wait' }), set],
  [{ ...date, timezone: 'Local' }, () => ({ timezone: 'UTC' })],
  [
    { ...date, schedule: undefined, after: 'b', placement: 'parent', tags: { role: 'db' } },
    () => ({ tags: undefined }),
  ],
  [long('shell', { command: "echo it's" }), set],
  [{ command: 'rm -f a?.tmp' }, set],
  [{ ...date, schedule: '@minutely', retention: { age: '240h' } }, () => ({ retention: { age: '120h' } })],
  [{ ...date, latest_only: true, params: [{ name: 'a', default: '1' }] }, () => ({ latest_only: false })],
  [{ command: 'curl http://a/?b=1&c=2' }, () => ({ command: "curl 'http://a/?b=1&c=2'" })],
  [{ ...date, shell: 'yes' }, (warning) => ({ shell: part(warning, /use "(\w+)"/) })],
  [{ executor_config: date }, set],
  [{ command: 'echo %PARAM_A%' }, () => ({ command: 'echo !PARAM_A!', shell: 'cmd /v:on' })],
  [{ script: '\n#!/bin/zsh\ndate' }, () => ({ script: '#!/bin/zsh\ndate' })],
  [{ ...date, executor: 'kubernetes', image: 'alpine', shell: 'false' }, () => ({ shell: undefined })],
  [{ command: 'cat log | grep -q a && b' }, (warning) => ({ command: `${part(warning, /: write (.*)/)} && b` })],
  [long('shell', { ...date, timeuot: '1s', cwd: '/' }), () => long('shell', date)],
  [long('shell', { ...date, timout: '1s' }), (warning) => long('shell', { ...date, [meant(warning)]: '1s' })],
  [{ executor: 'shell' }, () => date],
  [{ executor: 'kubernetes' }, () => ({ image: 'alpine' })],
  [{ url: 'a.example' }, () => call],
  [{ url: call.url, body: 'a' }, set],
  [{ executor_config: { ...call, expectCode: '2xx' } }, set],
  [{ executor_config: { image: 'alpine' } }, set],
  [{ command: 'echo {{ var.x }}' }, paramAndVariable],
  [{ ...date, env: { A: '{{ var.x }}' } }, (warning) => ({ env: { A: meant(warning) } })],
  [{ ...call, headers: 'Accept: text/plain' }, (warning) => ({ headers: JSON.parse(part(warning, /such as (.*)/)) })],
  [{ ...call, expectCode: 'ok' }, (warning) => ({ expectCode: part(warning, /such as (\S+)/) })],
  [{ ...call, timeout: '1500ms' }, (warning) => ({ timeout: Number(part(warning, /such as (\d+)/)) })],
  [{ ...call, tlsNoVerifyPeer: 'maybe' }, () => ({ tlsNoVerifyPeer: true })],
  [{ ...call, debug: false }, () => ({ debug: undefined })],
  [{ executor: 'kafka', brokerAddress: 'a:1', topic: 'a', tlsEnable: 'yes' }, set],
  [{ ...call, body: { a: 1 }, headers: ['Content-Type: application/x-www-form-urlencoded'] }, () => ({ body: 'a=1' })],
  [{ url: call.url, body: { a: 1 } }, set],
  [{ ...call, url: 'http://a/{{ region }}' }, () => ({ url: 'http://a/${var.region}' })],
  [{ ...call, headers: { A: '${{ env.A }}' } }, () => ({ headers: { A: '${var.a}' } })],
  [{ command: 'echo ${param.day}', params: ['day'] }, variable],
  [{ command: 'echo ${value.id}' }, variable],
  [{ command: 'echo ${run.scheduled_at}' }, variable],
  [{ command: 'echo ${var.my-region}' }, paramAndVariable],
  [{ command: 'echo ${run.date-1d}' }, paramAndVariable],
  [{ command: 'echo {{ ds }}' }, paramAndVariable],
  [{ command: 'echo ${secret.db}' }, () => ({ command: 'echo $DB', env_secrets: { DB: 'db' } })],
  [{ ...date, cwd: '/${var.region}' }, () => ({ cwd: '/eu' })],
  [{ ...call, body: '${param.day}' }, param],
  [{ ...call, body: '${run.date}', placeholders: 'basic' }, set],
  [{ ...call, body: '${value.id}' }, () => ({ after: 'b', schedule: '' })],
  [{ ...date, after: 'b' }, () => ({ after: ['b', 'each-hour'], schedule: '' })],
  ...[
    '{{ ds }}',
    '${run.date:yyyyMMdd}',
    '${vars.region}',
    '${{ secrets.db }}',
    '{{ var.x }}',
    '{{ run.date-1d }}',
    '{{var.value.x}}',
    '${ var.x }',
  ].map((body) => [{ ...call, body }, (warning: string) => ({ body: meant(warning) })] as const),
  [{ ...date, params: { day: '${run.date:dd.MM.yy}' } }, (warning) => ({ params: { day: meant(warning) } })],
  [{ ...date, params: { day: '${value.day}' } }, () => ({ params: { day: '${run.date}' } })],
  ...['${secret.db}', '${var.a}', '{{ var.a }}'].map(
    (url) =>
      [{ ...date, processors: { webhook: { url } } }, () => ({ processors: { webhook: { url: call.url } } })] as const,
  ),
  ...[{ overdue_after: '1h' }, { slow_after: '1h' }, { done_by: '07:00' }, { on: ['recovery'] }].map(
    (notify) => [{ ...date, notify: { ...notify, ...onFailure } }, recipient(notify)] as const,
  ),
  [
    { ...date, notify: { to: ['slow:mail:ann'] } },
    (warning) => ({ notify: { to: ['slow:mail:ann'], [part(warning, /set notify\.(\w+)/)]: '1h' } }),
  ],
  [{ ...call, notify: { to: ['mail:ann'], cpu_over: '1m' } }, () => ({ notify: undefined })],
  [{ ...date, notify: { to: ['slack:team#ops'] } }, () => ({ notify: { to: ['slack:ops'] } })],
  [{ ...date, owner_email: 'ann' }, () => ({ owner_email: 'ann@example.com' })],
  [{ ...date, schedule: '@at 2020-01-01T00:00:00Z' }, () => ({ schedule: '@at 2030-01-01T00:00:00Z' })],
  ...['* * 2 * * *', '0 */45 * * * *', '0 0 9 ? * 2', '0 0 9 1-7 * MON', '0 0 0 */10 * *', '0 0 9 * * MON/2'].map(
    (text) => [{ ...date, schedule: text }, schedule] as const,
  ),
  [
    { ...date, outer: { pools: { db: 1 } } },
    (warning) => ({ outer: { pools: { db: 1 }, [part(warning, /file: (\w+):/)]: part(warning, /: (\S+)$/) } }),
  ],
  [{ ...date, outer: { timezone: 'UTC' } }, () => ({ outer: {} })],
];

it.each(fileCases)('following the warning about %j leads to a valid file without warnings', (keys, follow) => {
  const [warning = '', ...others] = warningsOf(keys);
  expect([warning === '', others]).toEqual([false, []]);
  expect(warningsOf({ ...keys, ...follow(warning) })).toEqual([]);
});

const [no, yes] = [() => false, () => true];
const withAgent: Cluster = { nodes: [{ dc: 'dc1' }, { dc: 'dc1', kind: 'db', carillon_outbound: 's1' }] };
const twoNodes = { nodes: [{ region: 'global' }, { region: 'global' }], untagged: () => 'all' as const };

/** A file, the cluster that causes its warning, and what has changed in both after the user has followed it. */
const clusterCases: readonly (readonly [Keys, Cluster, Cluster, ((warning: string) => Keys)?])[] = [
  [{ params: { to: '${var.tenant}' } }, { hasVariable: no }, { hasVariable: yes }],
  [{ env: { TO: '${var.tenant}' } }, { hasVariable: no }, { hasVariable: yes }],
  [{ env_secrets: { A: 'a' } }, { hasSecret: no }, { hasSecret: yes }],
  [{ pool: 'db' }, { hasSize: no }, { hasSize: yes }],
  [{ calendars: { except: 'off' } }, { calendarDays: () => undefined }, { calendarDays: () => ({ '2099-01-01': '' }) }],
  [
    { schedule: '0 9 LW * *', calendars: { except: 'off' } },
    {},
    {},
    (warning) => ({ schedule: `0 9 ${part(warning, /write (\w+)$/)} * *` }),
  ],
  [{ notify: { to: 'webhook:chat' } }, { hasWebhook: no }, { hasWebhook: yes }],
  [{ notify: { on: ['failure'] } }, { hasDefaultRecipients: false }, { hasDefaultRecipients: true }],
  [{ command: undefined, heartbeat: {} }, { hasDefaultRecipients: false }, { hasDefaultRecipients: true }],
  [{ owner_email: 'ann@example.com' }, { hasMailServer: false }, { hasMailServer: true }],
  [
    { tags: { role: 'web:1 or api:1' } },
    { nodes: [{ role: 'web' }, { role: 'api' }] },
    { nodes: [{ role: 'web' }, { role: 'api' }] },
    () => ({ tags: { role: 'web or api:1' } }),
  ],
  [{ tags: { role: 'web' } }, twoNodes, { nodes: [{ role: 'web' }] }],
  [{ tags: { role: 'web' } }, { nodes: [{ role: 'web' }, { role: 'Web' }] }, { nodes: [{ role: 'web' }] }],
  [{ tags: { region: 'global:0' } }, twoNodes, twoNodes, () => ({ tags: { region: 'global:1' } })],
  [{ retry: '30s' }, {}, {}, (warning) => ({ retries: part(warning, /retries: (\d)/) })],
  [{ tags: { dc: 'dc1' } }, withAgent, withAgent, (warning) => ({ tags: { kind: part(warning, /kind=(\w+)/) } })],
];

it.for(clusterCases)('following the warning about %j in a cluster removes it', ([keys, before, after, follow]) => {
  const [warning = ''] = warningsOf({ ...date, ...keys }, before);
  expect(warning).not.toBe('');
  expect(warningsOf({ ...date, ...keys, ...follow?.(warning) }, after)).toEqual([]);
});

it.each([
  { schedule: undefined, trigger: { params: { m: 'message' } }, url: 'http://a/${param.m}' },
  { script: '#!/usr/bin/perl\nprint $ok?1&b=2' },
])('%j has no warning', (keys) => expect(warningsOf(keys)).toEqual([]));

it('the error about a weekday range that ends with sun gives the cause', () => {
  expect(() => warningsOf({ ...date, schedule: '1 1 * * fri-sun' })).toThrow('write 7, as in fri-7');
});

/**
 * Texts of warnings that `apply` never prints: it rejects these schedules, and runs these commands in a shell. The last one
 * needs a stored job, so `reruns/steps.test.ts` has its case.
 */
const unreachable =
  /has the form of AWS|write \* instead of|to run the whole command|the stored job has offsets|To pair the closest/;

it('each warning in the sources has a case', () => {
  const printed = [
    ...fileCases.flatMap(([keys]) => warningsOf(keys)),
    ...clusterCases.flatMap(([keys, cluster]) => warningsOf({ ...date, ...keys }, cluster)),
  ].join('\n');
  const sources = [
    ...['job', 'placeholder', 'schedule'].map((name) => `state/jobs/definition/${name}-warnings.ts`),
    ...['job', 'setting'].map((name) => `state/jobs/definition/${name}-refusals.ts`),
    'state/jobs/spelling/implied-settings.ts',
  ].map((file) => readFileSync(new URL(`../../../../../src/${file}`, import.meta.url), 'utf8'));
  // Outside of comments, five words in a row only occur in messages.
  const phrases =
    sources
      .join('')
      .replace(/\/\*.*?\*\/|\n\s*\/\/[^\n]*/gs, '')
      .match(/[^\n'`{}$]*(?:\b[a-z]+ ){5}[^\n'`{}$\\]*/g) ?? [];
  expect(phrases.length).toBeGreaterThan(30);
  expect(phrases.filter((phrase) => !printed.includes(phrase) && !unreachable.test(phrase))).toEqual([]);
});
