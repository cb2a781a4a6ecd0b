import { describe, expect, it } from 'vitest';
import { definition, useSteadyNode } from './support/steady-node.ts';

/**
 * Tests that invalid jobs are rejected on every route that accepts a job, with Dkron's error messages where Dkron has
 * the same check.
 */
const node = useSteadyNode();

const field = 'into Go struct field Job';
const layout = '"2006-01-02T15:04:05Z07:00"';

const undecodable: [string, string, string][] = [
  ['an empty body', '', 'EOF'],
  ['white space', '  \n', 'EOF'],
  ['an array', '[]', 'json: cannot unmarshal array into Go value of type dkron.Job'],
  ['a string', '"x"', 'json: cannot unmarshal string into Go value of type dkron.Job'],
  ['a number', '5', 'json: cannot unmarshal number into Go value of type dkron.Job'],
  ['a truncated object', '{"name":"x"', 'unexpected EOF'],
  ['single quotes', "{'name':'x'}", `invalid character '\\'' looking for beginning of object key string`],
  ['a second byte order mark', '\ufeff\ufeff{"name":"x"}', "invalid character 'ï' looking for beginning of value"],
  ['a numeric name', '{"name":5}', `json: cannot unmarshal number ${field}.name of type string`],
  ['a number as the value of a tag', '{"tags":{"a":1}}', `json: cannot unmarshal number ${field}.tags of type string`],
  [
    'a number as the value of an executor setting',
    '{"executor_config":{"timeout":30}}',
    `json: cannot unmarshal number ${field}.executor_config of type string`,
  ],
  ['a boolean in quotes', '{"disabled":"true"}', `json: cannot unmarshal string ${field}.disabled of type bool`],
  [
    'a fraction for an unsigned integer',
    '{"retries":1.5}',
    `json: cannot unmarshal number 1.5 ${field}.retries of type uint`,
  ],
  [
    'a negative number for an unsigned integer',
    '{"retries":-2}',
    `json: cannot unmarshal number -2 ${field}.retries of type uint`,
  ],
  [
    '1e400 for an unsigned integer',
    '{"retries":1e400}',
    `json: cannot unmarshal number 1e400 ${field}.retries of type uint`,
  ],
  [
    'an integer in quotes',
    '{"success_count":"0,1"}',
    `json: cannot unmarshal string ${field}.success_count of type int`,
  ],
  [
    'an integer with a decimal point',
    '{"success_count":1.0}',
    `json: cannot unmarshal number 1.0 ${field}.success_count of type int`,
  ],
  [
    'a string instead of a list of jobs',
    '{"dependent_jobs":"x"}',
    `json: cannot unmarshal string ${field}.dependent_jobs of type []string`,
  ],
  [
    'a string instead of the settings of a processor',
    '{"processors":{"log":"x"}}',
    `json: cannot unmarshal string ${field}.processors of type plugin.Config`,
  ],
  [
    'a word as a time',
    '{"next":"tomorrow"}',
    `parsing time "tomorrow" as ${layout}: cannot parse "tomorrow" as "2006"`,
  ],
  [
    'a string instead of the retry policy',
    '{"retry":"10s"}',
    'retry must be an object such as {"interval": "30s", "backoff": 2}, but is "10s"',
  ],
  [
    'a backoff factor with a decimal point',
    '{"retry":{"backoff":1.5}}',
    'retry.backoff must be a whole number such as 2, but is 1.5',
  ],
  [
    'a number instead of a duration',
    '{"retry":{"interval":10}}',
    'retry.interval must be a string such as "30s", but is 10',
  ],
  [
    'a misspelt key in retry',
    '{"retry":{"intervall":"10s"}}',
    'unknown key "intervall" in retry; expected one of interval, backoff, max_interval, elsewhere',
  ],
  [
    'an unknown key in retention',
    '{"retention":{"__proto__":1}}',
    'unknown key "__proto__" in retention; expected one of count, age',
  ],
  [
    'an unknown key in catchup',
    '{"catchup":{"limit":1}}',
    'unknown key "limit" in catchup; expected one of policy, window, cap',
  ],
  [
    'a list instead of the retention settings',
    '{"retention":[]}',
    'retention must be an object such as {"count": 50, "age": "720h"}, but is []',
  ],
  ['a limit in quotes', '{"queue_limit":"1"}', 'queue_limit must be a whole number such as 5, but is "1"'],
  [
    'a limit with a decimal point',
    '{"max_executions":1.0}',
    'max_executions must be a whole number such as 2, but is 1.0',
  ],
  ['an empty string as a time', '{"starts_at":""}', `parsing time "" as ${layout}: cannot parse "" as "2006"`],
  [
    'a date without a time',
    '{"last_success":"2020-01-01"}',
    `parsing time "2020-01-01" as ${layout}: cannot parse "" as "T"`,
  ],
];

describe('a request body that does not describe a job', () => {
  it.each(undecodable)(
    'a request body that does not describe a job is rejected with 400: %s',
    async (_what, body, message) => {
      const answer = await node.create(body);
      expect(answer.text).toBe(`Unable to parse payload: ${message}.`);
      expect(answer.status).toBe(400);
      expect(answer.headers['content-type']).toBe('text/plain; charset=utf-8');
    },
  );

  it.each([
    ['a time without a time zone', { starts_at: '2025-12-19T09:09:00' }],
    ['a time with lower-case letters', { starts_at: '2025-12-19t09:09:00z' }],
    ['a number as a time', { expires_at: 5 }],
    ['an object as a time', { expires_at: {} }],
    ['a number as the read-only next run', { next: 5 }],
    ['a list of numbers instead of job names', { dependent_jobs: [1] }],
    ['a boolean as a metadata value', { metadata: { a: true } }],
    ['a list instead of a map', { tags: [] }],
    ['an object as a name', { name: {} }],
    ['a counter that exceeds 64 bits', { error_count: 1e300 }],
  ])('a request body that does not describe a job is rejected with 400: %s', async (_what, fields) => {
    const answer = await node.create(definition(fields));
    expect(answer.text).toMatch(/^Unable to parse payload: .+\.$/s);
    expect(answer.status).toBe(400);
  });
});

const memory = (limit: string) => ({ executor_config: { command: 'true', mem_limit: limit } });
const memoryError = 'Error parsing job memory limit value';
const codes = (text: string) => ({ executor_config: { command: 'true', success_codes: text } });
const codesError = 'executor_config.success_codes must be exit codes from 0 to 255, as in "0,3"';
const concurrencyError = 'invalid concurrency policy value, use "allow", "forbid", "replace" or "queue"';
const pause = 'must be a duration such as 90s or 1h30m, from 1ms to 720h';

const invalid: [string, Record<string, unknown>, string][] = [
  ['no name', { name: '' }, 'name cannot be empty'],
  ['an upper-case letter in the name', { name: 'aBc' }, "name contains illegal character 'B'"],
  ['a space in the name', { name: 'sp ace' }, "name contains illegal character ' '"],
  ['a slash in the name', { name: 'sla/sh' }, "name contains illegal character '/'"],
  ['a dot in the name', { name: '..' }, "name contains illegal character '.'"],
  [
    'characters of a script without upper and lower case in the name',
    { name: '日本' },
    "name contains illegal character '日'",
  ],
  ['a NUL character in the name', { name: 'a\u0000b' }, "name contains illegal character '\u0000'"],
  ['a lone surrogate in the name', { name: '\ud800' }, "name contains illegal character '\ufffd'"],
  ['the job as its own parent', { parent_job: 'candidate' }, 'the job can not have itself as parent'],
  ['no schedule', { schedule: '' }, "can't parse job schedule: empty spec string"],
  ['an unknown concurrency policy', { concurrency: 'maybe' }, concurrencyError],
  ['a concurrency policy with an upper-case letter', { concurrency: 'Allow' }, concurrencyError],
  ['an unknown time zone', { timezone: 'Mars/Phobos' }, 'unknown time zone Mars/Phobos'],
  ['an offset as the time zone', { timezone: '+02:00' }, 'unknown time zone +02:00'],
  ['a relative path as the time zone', { timezone: '../etc/passwd' }, 'time: invalid location name'],
  ['an absolute path as the time zone', { timezone: '/etc/passwd' }, 'time: invalid location name'],
  ['a backslash before the time zone', { timezone: '\\UTC' }, 'time: invalid location name'],
  ['an invalid timeout', { executor_config: { command: 'true', timeout: 'abc' } }, 'Error parsing job timeout value'],
  [
    'a timeout without a unit',
    { executor_config: { command: 'true', timeout: '1' } },
    'Error parsing job timeout value',
  ],
  ['a memory limit of 0', memory('0'), `${memoryError}: memory limit must be greater than 0`],
  ['an invalid memory limit', memory('lots'), `${memoryError}: invalid memory limit format: `],
  ['a memory limit with an unknown unit', memory('5 parsecs'), `${memoryError}: `],
  ['a word as an exit code', codes('ok'), codesError],
  ['an exit code above 255', codes('0,256'), codesError],
  ['a negative exit code', codes('-1'), codesError],
  ['an empty entry in the list of exit codes', codes('0,,3'), codesError],
  ['an unknown catch-up policy', { catchup: { policy: 'some' } }, 'catchup.policy must be one of skip, once, all'],
  [
    'an invalid catch-up window',
    { catchup: { window: 'long' } },
    'catchup.window must be a duration such as 90s or 1h30m, and not negative',
  ],
  ['a catch-up limit of 0', { catchup: { cap: 0 } }, 'catchup.cap must be from 1 to 1000'],
  ['an unknown on_lost policy', { on_lost: 'retry' }, 'on_lost must be record or rerun'],
  ['a queue limit of 0', { concurrency: 'queue', queue_limit: 0 }, 'queue_limit must be from 1 to 1000'],
  [
    'a queue limit above the maximum',
    { concurrency: 'queue', queue_limit: 1001 },
    'queue_limit must be from 1 to 1000',
  ],
  ['a queue limit without a queue', { queue_limit: 2 }, 'queue_limit requires concurrency "queue"'],
  ['a concurrency limit of 0', { max_executions: 0 }, 'max_executions must be from 1 to 16384'],
  ['a concurrency limit above the maximum', { max_executions: 16_385 }, 'max_executions must be from 1 to 16384'],
  ['a retry interval of 0', { retry: { interval: '0s' } }, `retry.interval ${pause}`],
  ['a negative retry interval', { retry: { interval: '-1s' } }, `retry.interval ${pause}`],
  ['a word as the retry interval', { retry: { interval: 'soon' } }, `retry.interval ${pause}`],
  ['a retry interval without a unit', { retry: { interval: '10' } }, `retry.interval ${pause}`],
  ['a retry interval of more than 30 days', { retry: { interval: '721h' } }, `retry.interval ${pause}`],
  ['a maximum retry interval of 0', { retry: { max_interval: '0' } }, `retry.max_interval ${pause}`],
  [
    'a maximum retry interval below the first interval',
    { retry: { interval: '2h' } },
    'retry.max_interval (1h) must not be shorter than retry.interval',
  ],
  ['a backoff factor of 0', { retry: { backoff: 0 } }, 'retry.backoff must be from 1 to 100'],
  ['a backoff factor above the maximum', { retry: { backoff: 4_294_967_295 } }, 'retry.backoff must be from 1 to 100'],
  ['a retention count of 0', { retention: { count: 0 } }, 'retention.count must be from 1 to 10000'],
  ['a retention count above the maximum', { retention: { count: 10_001 } }, 'retention.count must be from 1 to 10000'],
  [
    'a retention age of 0',
    { retention: { age: '' } },
    'retention.age must be a duration such as 90s or 1h30m, at least 1s and less than 2562047h',
  ],
  [
    'a retention age in milliseconds',
    { retention: { age: '999ms' } },
    'retention.age must be a duration such as 90s or 1h30m, at least 1s and less than 2562047h',
  ],
];

describe('an invalid job', () => {
  it.each(invalid)('an invalid job is rejected with 400: %s', async (_what, fields, message) => {
    const answer = await node.create(definition(fields));
    const expected = `Job validation failed: ${message}`;
    if (message.endsWith(' ')) expect(answer.text.startsWith(expected), answer.text).toBe(true);
    else expect(answer.text).toBe(`${expected}.`);
    expect(answer.status).toBe(400);
    expect((await node.ask({ method: 'GET', path: '/v1/jobs/candidate' })).status).toBe(404);
  });

  it('is checked in the order of Dkron: name, parent, schedule, policy, time zone', async () => {
    const all = { name: '', parent_job: '', schedule: 'x', concurrency: 'x', timezone: 'x' };
    expect((await node.create(definition(all))).text).toContain('name cannot be empty');
    expect((await node.create(definition({ ...all, name: 'a' }))).text).toContain("can't parse job schedule");
    expect((await node.create(definition({ ...all, name: 'a', schedule: '@daily' }))).text).toContain('concurrency');
  });

  it('is rejected with 404 if its parent does not exist', async () => {
    const answer = await node.create(definition({ parent_job: 'nobody' }));
    expect([answer.status, answer.text]).toEqual([404, 'specified parent job not found']);
  });

  it('is rejected by PATCH and PUT too', async () => {
    const body = JSON.stringify(definition({ name: '' }));
    for (const [method, path] of [
      ['PATCH', '/v1/jobs'],
      ['PUT', '/v1/jobs/candidate'],
    ] as const) {
      const answer = await node.ask({ method, path, body });
      expect([answer.status, answer.text]).toEqual([400, 'Job validation failed: name cannot be empty.']);
    }
  });

  it('is rejected by PUT if the job names in the body and in the path differ', async () => {
    const body = JSON.stringify(definition({ name: 'keeper-2' }));
    const answer = await node.ask({ method: 'PUT', path: '/v1/jobs/keeper', body });
    expect(answer.status).toBe(400);
  });

  it('is rejected if its parents would form a cycle', async () => {
    expect((await node.create(definition({ name: 'cycle-a' }))).status).toBe(201);
    expect((await node.create(definition({ name: 'cycle-b', parent_job: 'cycle-a' }))).status).toBe(201);
    const answer = await node.create(definition({ name: 'cycle-a', parent_job: 'cycle-b' }));
    expect(answer.status).toBe(400);
    for (const name of ['cycle-b', 'cycle-a']) {
      expect((await node.ask({ method: 'DELETE', path: `/v1/jobs/${name}` })).status).toBe(200);
    }
  });
});

describe('unusual JSON that Dkron accepts', () => {
  it.each([
    ['nulls', '{"name":"candidate","schedule":"@manually","concurrency":null,"retries":null,"tags":null}'],
    ['keys in upper case', '{"NAME":"candidate","Schedule":"@manually"}'],
    ['a repeated key, of which the last one counts', '{"name":"BAD","name":"candidate","schedule":"@manually"}'],
    ['further bytes after the JSON value', '{"name":"candidate","schedule":"@manually"} xx'],
    ['unknown keys', '{"name":"candidate","schedule":"@manually","commands":["x"],"unknown":1e400}'],
    ['a time as sent by an HTML form', '{"name":"candidate","schedule":"@manually","starts_at":"2099-12-19T09:09"}'],
  ])('is accepted with 201: %s', async (_what, body) => {
    const answer = await node.create(body);
    expect(answer.text).toContain('"name":"candidate"');
    expect(answer.text).toContain('"concurrency":"allow"');
    expect(answer.status).toBe(201);
    expect((await node.ask({ method: 'DELETE', path: '/v1/jobs/candidate' })).status).toBe(200);
  });
});
