import { describe, expect, it } from 'vitest';
import { decodeJob, explain } from '../../../../../src/state/jobs/definition/job-json.ts';
import { validateJob } from '../../../../../src/state/jobs/definition/job-rules.ts';
import { exampleJob } from '../../../../../src/state/jobs/definition/wrong-values.ts';
import { namedFields } from '../../../../../src/state/jobs/job-fields.ts';
import { withUsualForms } from '../../../../../src/state/jobs/spelling/usual-forms.ts';
import { testRules } from '../../../../support/api/api-harness.ts';

const decode = (job: unknown) => decodeJob(new TextEncoder().encode(JSON.stringify(job)));

it('the examples in error messages are a valid job with every key', () => {
  expect(Object.keys(exampleJob).sort()).toEqual(namedFields.map(({ key }) => key).sort());
  const { parent_job: _, queue_limit: __, heartbeat: ___, per_node: ____, ...job } = exampleJob;
  const decoded = decode({ ...job, name: 'a', params: job.params, schedule: '' });
  expect(decoded.ok ? validateJob(decoded.value, testRules, 'plain') : decoded.error).toBeNull();
});

describe('withUsualForms', () => {
  it.each([
    [{ after: 'extract' }, { after: { jobs: ['extract'] } }],
    [{ after: ['a', 'b'] }, { after: { jobs: ['a', 'b'] } }],
    [{ after: { jobs: 'a, b' } }, { after: { jobs: ['a', 'b'] } }],
    [{ notify: { on: 'failure', to: 'mail:a@b.c' } }, { notify: { on: ['failure'], to: ['mail:a@b.c'] } }],
    [{ params: ['day'] }, { params: [{ name: 'day' }] }],
    [{ params: 'day' }, { params: [{ name: 'day' }] }],
    [
      { params: { day: 'monday', month: null, size: { choices: 'small, large' } } },
      {
        params: [{ name: 'day', default: 'monday' }, { name: 'month' }, { name: 'size', choices: ['small', 'large'] }],
      },
    ],
    [{ params: [{ name: 'count', default: 5 }] }, { params: [{ name: 'count', default: '5' }] }],
    [{ catchup: 'once' }, { catchup: { policy: 'once' } }],
    [{ rollout: 2 }, { rollout: { at_once: 2 } }],
    [{ retry: '30s' }, { retry: { interval: '30s' } }],
    [{ calendars: { except: 'holidays' } }, { calendars: { except: ['holidays'] } }],
    [{ processors: ['log', 'syslog'] }, { processors: { log: {}, syslog: {} } }],
    [{ processors: { files: { forward: true } } }, { processors: { files: { forward: 'true' } } }],
    [{ tags: { rack: 5 } }, { tags: { rack: '5' } }],
    [
      { disabled: 'true', retries: '3' },
      { disabled: true, retries: 3 },
    ],
    [{ schedule: '@every 1d' }, { schedule: '@every 24h' }],
    [{ schedule: '@every 1d12h' }, { schedule: '@every 36h' }],
    [{ schedule: '@every 90m' }, { schedule: '@every 90m' }],
  ])('rewrites %j', (job, expected) => {
    const usual = withUsualForms(job);
    expect(usual).toEqual(expected);
    const decoded = decode(usual);
    expect(decoded.ok ? null : decoded.error).toBeNull();
  });

  it.each([
    [{ headers: ['A: b'] }, { headers: '["A: b"]' }],
    [{ headers: { A: 'b', C: 5 } }, { headers: '["A: b","C: 5"]' }],
    [
      { shell: true, timeout: 30 },
      { shell: 'true', timeout: '30' },
    ],
    [{ env: { A: 1, B: 'c' } }, { env: 'A=1,B=c' }],
    [{ env: [{ name: 'A', value: 'b' }] }, { env: 'A=b' }],
    [{ env: ['A=b', 'C=d'] }, { env: 'A=b,C=d' }],
    [{ mounts: ['/a:/a:ro,z', '/b:/b'] }, { mounts: '/a:/a:ro,z,/b:/b' }],
    [{ success_codes: [0, 3] }, { success_codes: '0,3' }],
    [{ expectCode: 200 }, { expectCode: '200' }],
    [{ command: ['sh', '-c', "echo 'a b'; date"] }, { command: `sh -c 'echo '\\''a b'\\''; date'` }],
    [{ body: { a: [1] } }, { body: '{"a":[1]}' }],
  ])('rewrites the executor settings %j', (config, expected) => {
    expect(withUsualForms({ executor_config: config })).toEqual({ executor_config: expected });
  });

  it.each([
    [
      { env: { A: 'b,c' } },
      'a value in env contains a comma, but commas separate the variables. Set this variable in the command, or store its value with carillon vars set, and write ${var.NAME}',
    ],
    [{ version: 1.1 }, 'executor_config.version must be a string such as "1.1", but is 1.1'],
    [{ command: { a: 1 } }, 'executor_config.command must be a string such as "df -h", but is {"a":1}'],
  ])('leaves ambiguous executor settings to the decoder: %j', (config, error) => {
    const decoded = decode(withUsualForms({ executor_config: config }));
    expect(decoded.ok ? null : explain(decoded)).toBe(error);
  });
});

describe('the explanation for a value of the wrong type', () => {
  it.each([
    [{ executor_config: { shell: true } }, 'executor_config.shell must be a string such as "true", but is true'],
    [{ after: 'extract' }, 'after must be an object such as {"jobs": ["extract"], "when": "all"}, but is "extract"'],
    [{ notify: { on: 'failure' } }, 'notify.on must be a list such as ["failure"], but is "failure"'],
    [{ tags: ['web'] }, 'tags must be an object such as {"role": "web"}, but is ["web"]'],
    [{ starts_at: 'tomorrow' }, 'starts_at must be a time such as "2027-01-04T09:00:00Z", but is "tomorrow"'],
    [
      { executor_config: { password: 12345 } },
      'executor_config.password must be a string such as "text", but is a whole number',
    ],
  ])('%j', (job, error) => {
    const decoded = decode(job);
    expect(decoded.ok ? null : explain(decoded)).toBe(error);
  });

  const wrong = [5, true, 'x', [5], { x: [] }];
  it.each(namedFields.map(({ key }) => key))('names the key, the value and an example: %s', (key) => {
    const errors = wrong.flatMap((value) => {
      const decoded = decode({ [key]: value });
      return decoded.ok ? [] : [explain(decoded)];
    });
    expect(errors.length).toBeGreaterThan(2);
    for (const error of errors) {
      expect(error).toMatch(
        /^(?:each entry of )?[\w.]+ must be (?:true or false|.* such as .+), but is .+$|^unknown key "x" in/,
      );
      expect(error).toContain(key);
    }
  });
});
