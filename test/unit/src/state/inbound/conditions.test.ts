import { describe, expect, it } from 'vitest';
import { Delivery } from '../../../../../actors/api/inbound/delivery.ts';
import { contentOfText } from '../../../../../src/cli/jobs/apply/job-files.ts';
import { writeJob } from '../../../../../src/state/jobs/spelling/write-job.ts';
import { header, textOf } from '../../../../support/api/api-harness.ts';
import { InboundWorld, jsonIn } from '../../../../support/api/inbound-world.ts';

const jobWith = (when: string) =>
  contentOfText(`name: a\ncommand: deploy\ntrigger:\n  when: ${when}`, false).jobs[0] ?? {};

describe('a condition in a job file', () => {
  it.each([
    ['"refs/tags/*"', 'refs/tags/v1/rc', true],
    ['"refs/tags/*"', 'refs/heads/tags', false],
    ['"v*.*.0"', 'v1.2.0', true],
    ['"v*.*.0"', 'v1.0', false],
    ['"ab*ba"', 'aba', false],
    ['"a.c"', 'abc', false],
    ['"*"', '', true],
    ['"*"', undefined, false],
    ['[main, "release/*"]', 'release/2', true],
    ['[main, "release/*"]', 'dev', false],
    ['[1.10, 7]', '1.10', true],
    ['[1.10, 7]', 7, true],
    ['"[skip] *"', '[skip] docs', true],
    ['FALSE', false, true],
    ['False', true, false],
    ['no', false, true],
    ['no', 'no', true],
    ['[True]', true, true],
    ['false', undefined, false],
  ])('%s for the value %j is met: %s', (condition, value, isMet) => {
    const world = new InboundWorld(jobWith(`{ field: ${condition} }`));
    expect(jsonIn(world.post('', JSON.stringify({ field: value }))).outcome).toBe(isMet ? 'started' : 'ignored');
  });

  it('that is a list is written as a list again, and named in the reason', () => {
    const job = jobWith('{ ref: [main, dev] }');
    expect(writeJob(job).trigger).toEqual({ when: { ref: ['main', 'dev'] } });
    const delivery = new Delivery({ body: Buffer.from('{"ref":"x"}') });
    expect(delivery.mismatch({ ref: '["main","dev"]' })).toBe('ref is "x", but the job requires "main" or "dev"');
  });

  it('that is an empty list is refused', () => {
    const answer = new InboundWorld(jobWith('{}')).send('POST', '/v1/jobs', {
      body: JSON.stringify(jobWith('{ ref: [] }')),
    });
    expect([answer.status, textOf(answer)]).toEqual([400, expect.stringContaining('the list for ref is empty')]);
  });
});

describe('a job gets a warning', () => {
  const warningOf = (job: object, secret: string): string | null => {
    const world = new InboundWorld(jobWith('{}'), secret);
    return header(
      world.send('POST', '/v1/jobs', { body: JSON.stringify({ ...jobWith('{}'), ...job }) }),
      'Carillon-Warning',
    );
  };
  const key = `whsec_${Buffer.alloc(24, 5).toString('base64')}`;

  it.each([
    { trigger: { from: 'standard', secret: 'key' } },
    { executor: 'http', executor_config: { url: 'http://127.0.0.1/', method: 'POST', sign: 'key' } },
  ])('if the secret of %j is not a key', (job) => {
    expect([warningOf(job, 'whsec_c2hvcnQ='), warningOf(job, key)]).toEqual([
      expect.stringContaining('the secret key must be whsec_'),
      null,
    ]);
  });

  it.each([
    [{ when: { 'headers.X-Gitlab-Token': 'a' } }, 'never has a value'],
    [{ from: 'github', secret: 'key', params: { service: 'query.service' } }, 'only reads the body'],
  ])('for the path in %j', (trigger, warning) => {
    expect(warningOf({ trigger }, key)).toContain(warning);
  });
});
