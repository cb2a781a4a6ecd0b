import { describe, expect, it } from 'vitest';
import { noCalendars } from '../../../../../src/schedule/calendars.ts';
import { emptyDraft, type JobDraft } from '../../../../../src/state/jobs/definition/job-json.ts';
import { type JobRules, validateJob } from '../../../../../src/state/jobs/definition/job-rules.ts';

/** Rules that accept one valid value of each kind. */
const rules: JobRules = {
  calendarDays: noCalendars.days,
  scheduleError: ({ schedule }) => (schedule === '@daily' ? null : 'bad spec'),
  defaultClockChange: () => 'wall_clock',
  defaultTimezone: () => 'UTC',
  timezoneError: (zone) => (zone === 'UTC' ? null : `unknown time zone ${zone}`),
  duration: (text) => (text === '5s' ? 5_000_000_000n : text === '-5s' ? -5_000_000_000n : null),
  successCodesError: (text) => (text === '' || text === '0' ? null : 'must be good'),
  memoryLimitError: (text) => (text === '1MB' ? null : 'bad limit'),
  next: () => null,
  preview: () => ({ ok: true, dueTimes: [], leftOut: [] }),
  dueTimes: () => [],
  addDueMinutes: () => 0,
  withSettings: () => rules,
  offsetSeconds: () => 0,
};

const check = (fields: Partial<JobDraft>): string | null =>
  validateJob({ ...emptyDraft('allow'), name: 'a', schedule: '@daily', ...fields }, rules);

const catchup = (fields: Partial<NonNullable<JobDraft['catchup']>>): Partial<JobDraft> => ({
  catchup: { policy: 'all', window: '5s', cap: 1n, ...fields },
});

const follows = (jobs: string[]): Partial<JobDraft> => ({ after: { jobs, when: 'all', on: 'success', within: '5s' } });

const notify = (to: string[], fields: Partial<NonNullable<JobDraft['notify']>> = {}): Partial<JobDraft> => ({
  notify: { on: ['failure'], to, ...fields },
});

describe('validateJob', () => {
  it.each<[string, Partial<JobDraft>, string | null]>([
    ['valid settings', {}, null],
    ['an empty name', { name: '' }, 'name cannot be empty'],
    ['a blank', { name: 'a b' }, "name contains illegal character ' '"],
    [
      'several invalid characters in the name, of which the first one is reported',
      { name: 'aB/' },
      "name contains illegal character 'B'",
    ],
    ['an emoji in the name', { name: 'a😀' }, "name contains illegal character '😀'"],
    ['lower-case letters of any script in the name', { name: 'ñ_ß-9я' }, null],
    ['a digit of another script in the name', { name: '٣' }, "name contains illegal character '٣'"],
    ['512 bytes', { name: 'ñ'.repeat(256) }, null],
    ['513 bytes', { name: `${'ñ'.repeat(256)}a` }, 'name is longer than 512 bytes'],
    ['itself as its parent', { parentJob: 'a' }, 'the job can not have itself as parent'],
    ['an invalid schedule', { schedule: 'x' }, "can't parse job schedule: bad spec"],
    ['no schedule', { schedule: '' }, "can't parse job schedule: bad spec"],
    ['a parent and no schedule', { schedule: '', parentJob: 'p' }, null],
    ['parents and no schedule', { schedule: '', ...follows(['p', 'q']) }, null],
    ['parent_job equal to the first job in after.jobs', { parentJob: 'p', ...follows(['p', 'q']) }, null],
    [
      'parent_job different from the first job in after.jobs',
      { parentJob: 'q', ...follows(['p', 'q']) },
      'parent_job (q) differs from the first job in after.jobs (p): remove parent_job',
    ],
    ['an empty list of parents', follows([]), 'after.jobs must not be empty: list the jobs that this job runs after'],
    ['itself among its parents', follows(['p', 'a']), 'the job can not have itself as parent'],
    ['an invalid parent name', follows(['p', 'Q']), 'after.jobs: "Q" is not a valid job name'],
    [
      'too many parents',
      follows(Array.from({ length: 101 }, (_, at) => `p${at}`)),
      'after.jobs can have at most 100 jobs',
    ],
    ['a parent and an invalid schedule', { schedule: 'x', parentJob: 'p' }, "can't parse job schedule: bad spec"],
    [
      'an invalid concurrency policy',
      { concurrency: 'Allow' },
      'invalid concurrency policy value, use "allow", "forbid", "replace" or "queue"',
    ],
    ['no concurrency policy', { concurrency: '' }, null],
    ['an unknown time zone', { timezone: 'X' }, 'unknown time zone X'],
    ['a valid time zone', { timezone: 'UTC' }, null],
    ['an invalid timeout', { executor: 'shell', executorConfig: { timeout: 'x' } }, 'Error parsing job timeout value'],
    ['an empty timeout', { executor: 'shell', executorConfig: { timeout: '' } }, null],
    ['a negative timeout', { executor: 'shell', executorConfig: { timeout: '-5s' } }, null],
    [
      'an invalid timeout of an executor without timeouts',
      { executor: 'http', executorConfig: { timeout: 'x' } },
      null,
    ],
    [
      'an invalid memory limit',
      { executor: 'shell', executorConfig: { mem_limit: 'x' } },
      'Error parsing job memory limit value: bad limit',
    ],
    ['a valid memory limit', { executor: 'shell', executorConfig: { mem_limit: '1MB' } }, null],
    ['valid exit codes', { executor: 'shell', executorConfig: { success_codes: '0' } }, null],
    [
      'invalid exit codes',
      { executor: 'shell', executorConfig: { success_codes: 'x' } },
      'executor_config.success_codes must be good',
    ],
    [
      'valid container settings',
      { executor: 'container', executorConfig: { image: 'a:1', mounts: '/a:/b:ro,z,v:/c' } },
      null,
    ],
    [
      'an invalid mount',
      { executor: 'container', executorConfig: { image: 'a', mounts: '/a:/b,c:d' } },
      'executor_config.mounts must have the form FROM:TO, as in "/srv/data:/data:ro", but contains c:d',
    ],
    [
      'an invalid pull policy',
      { executor: 'container', executorConfig: { image: 'a', pull: 'sometimes' } },
      'executor_config.pull must be one of missing, always, never',
    ],
    [
      'a registry user without a password',
      { executor: 'container', executorConfig: { image: 'a', registry_user: 'ann' } },
      'executor_config.registry_user and registry_password must be set together',
    ],
    ['the settings of a container plugin', { executor: 'container', executorConfig: { pull: 'sometimes' } }, null],
    ['exit codes of an executor that ignores them', { executor: 'http', executorConfig: { success_codes: 'x' } }, null],
    ['invalid names of dependent jobs, which are ignored', { dependentJobs: ['b', 'X', '', 'x'.repeat(5_000)] }, null],
    ['a catch-up', catchup({}), null],
    ['an invalid catch-up policy', catchup({ policy: 'some' }), 'catchup.policy must be one of skip, once, all'],
    [
      'an empty catch-up window',
      catchup({ window: '' }),
      'catchup.window must be a duration such as 90s or 1h30m, and not negative',
    ],
    [
      'a negative catch-up window',
      catchup({ window: '-5s' }),
      'catchup.window must be a duration such as 90s or 1h30m, and not negative',
    ],
    ['a catch-up limit of 0', catchup({ cap: 0n }), 'catchup.cap must be from 1 to 1000'],
    ['a catch-up limit above the maximum', catchup({ cap: 1_001n }), 'catchup.cap must be from 1 to 1000'],
    ['a loss', { onLost: 'rerun' }, null],
    ['an invalid on_lost policy', { onLost: 'retry' }, 'on_lost must be record or rerun'],
    ['replace', { concurrency: 'replace' }, null],
    ['the default queue limit', { concurrency: 'queue' }, null],
    ['the maximum queue limit', { concurrency: 'queue', queueLimit: 1_000n }, null],
    [
      'a queue limit without a queue',
      { concurrency: 'replace', queueLimit: 1n },
      'queue_limit requires concurrency "queue"',
    ],
    ['a negative queue limit', { concurrency: 'queue', queueLimit: -1n }, 'queue_limit must be from 1 to 1000'],
    ['a limit', { maxExecutions: 1n }, null],
    ['a concurrency limit of 0', { maxExecutions: 0n }, 'max_executions must be from 1 to 16384'],
    ['retry settings without retries', { retry: { interval: '5s', backoff: 1n, maxInterval: '5s' } }, null],
    [
      'a backoff factor above the maximum',
      { retry: { interval: '5s', backoff: 101n, maxInterval: '5s' } },
      'retry.backoff must be from 1 to 100',
    ],
    ['a retention', { retention: { count: 10_000n, age: '5s' } }, null],
    ['a retention without a maximum age', { retention: { count: 1n, age: null } }, null],
    [
      'a ping for a single event',
      notify(['start:ping:https://hc-ping.com/1/start', 'mail:root'], { repeat: '5s' }),
      null,
    ],
    [
      'an unknown event',
      notify(['begin:mail:a@b.c']),
      expect.stringMatching(/^notify.to: begin is not a known event; expected one of/),
    ],
    ['an invalid email address', notify(['mail:a b']), 'notify.to: "a b" is not a valid email address'],
    ['a ping without a URL', notify(['ping:x']), 'notify.to: a ping requires a URL: ping:https://…'],
    [
      'an invalid reminder interval',
      notify(['mail:a@b.c'], { repeat: 'daily' }),
      'notify.repeat must be "each", "once" or a duration such as 12h',
    ],
    ['a retention count of 0', { retention: { count: 0n, age: null } }, 'retention.count must be from 1 to 10000'],
  ])('checks a job with %s', (_what, fields, message) => {
    expect(check(fields)).toEqual(message);
  });

  it("reports the first error in Dkron's order of checks", () => {
    const wrong: Partial<JobDraft>[] = [
      { name: '' },
      { name: 'a', parentJob: 'a' },
      { parentJob: '', schedule: 'x' },
      { schedule: '@daily', concurrency: 'x' },
      { concurrency: 'allow', timezone: 'x' },
      { timezone: '', executor: 'shell', executorConfig: { timeout: 'x', mem_limit: 'x' } },
      { executorConfig: { mem_limit: 'x' } },
      { executorConfig: null, onLost: 'x' },
    ];
    const messages = wrong.map((_, index) => {
      const later = Object.assign({}, ...wrong.slice(index + 1).toReversed());
      const earlier = Object.assign({}, ...wrong.slice(0, index + 1));
      return check({ ...later, ...earlier });
    });
    expect(messages.map((message) => message?.split(' ').slice(0, 4).join(' '))).toEqual([
      'name cannot be empty',
      'the job can not',
      "can't parse job schedule:",
      'invalid concurrency policy value,',
      'unknown time zone x',
      'Error parsing job timeout',
      'Error parsing job memory',
      'on_lost must be record',
    ]);
  });
});
