import { describe, expect, it } from 'vitest';
import { decodeJob, jobJson, submittedJob } from '../../../../../src/state/jobs/definition/job-json.ts';
import { type JobRules, validateJob } from '../../../../../src/state/jobs/definition/job-rules.ts';
import { resolveParams } from '../../../../../src/state/jobs/params.ts';
import type { JobRecord } from '../../../../../src/state/jobs/records.ts';

const anything: Pick<JobRules, 'scheduleError'> = { scheduleError: () => null };

function declare(params: unknown, more: object = {}) {
  const text = JSON.stringify({ name: 'a', schedule: '@manually', params, ...more });
  const decoded = decodeJob(new TextEncoder().encode(text));
  if (!decoded.ok) throw new Error(decoded.error);
  return { error: validateJob(decoded.value, anything as JobRules), job: submittedJob(decoded.value) };
}

const day = { name: 'day', required: true, help: 'The day to load' };
const table = { name: 'table', default: 'all', choices: ['all', 'users'] };

describe('job parameters', () => {
  it('job parameters are returned as they were submitted', () => {
    const { error, job } = declare([day, table, { name: 'note' }]);
    expect(error).toBeNull();
    expect(JSON.parse(jobJson(job as unknown as JobRecord)).params).toEqual([day, table, { name: 'note' }]);
    expect(declare([]).job.params).toBeNull();
  });

  it.each([
    [
      [{ name: 'Day' }],
      'params: "Day" is not a valid name: use lower-case letters, digits and _, starting with a letter',
    ],
    [[{}], 'params: "" is not a valid name: use lower-case letters, digits and _, starting with a letter'],
    [[day, day], 'params: day is declared twice'],
    [[{ ...table, default: 'x' }], 'params: the default: the parameter table must be one of all, users, and not "x"'],
    [Array.from({ length: 51 }, (_, at) => ({ name: `p${at}` })), 'params can have at most 50 entries'],
  ])('%j are rejected', (params, error) => {
    expect(declare(params).error).toBe(error);
  });

  it('required parameters without a default are rejected if the job has a schedule or a parent', () => {
    const refusal = expect.stringMatching(/^params: day is required and has no default/);
    expect(declare([day], { schedule: '@daily' }).error).toEqual(refusal);
    expect(declare([day], { schedule: '', parent_job: 'b' }).error).toEqual(refusal);
    expect(declare([{ ...day, default: 'today' }], { schedule: '@daily' }).error).toBeNull();
  });
});

describe('the parameters of a run', () => {
  const declared = declare([day, table, { name: 'note' }]).job.params ?? [];

  it('the parameters of a run are completed with defaults', () => {
    expect(resolveParams(declared, { day: '1' })).toEqual({ ok: true, values: { day: '1', table: 'all', note: '' } });
  });

  it.each([
    [{}, 'the parameter day is required'],
    [{ day: '' }, 'the parameter day is required'],
    [{ day: 'a\0b' }, 'the parameter day has a zero byte'],
    [{ day: '1', table: 'x' }, 'the parameter table must be one of all, users, and not "x"'],
    [{ day: '1', dya: '2' }, 'there is no parameter "dya": the job has day, table, note'],
  ])('%j are rejected', (given, message) => {
    expect(resolveParams(declared, given)).toMatchObject({ ok: false, message });
  });
});
