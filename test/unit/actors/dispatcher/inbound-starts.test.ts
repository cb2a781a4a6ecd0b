import { describe, expect, it } from 'vitest';
import { InboundStarts } from '../../../../actors/dispatcher/inbound-starts.ts';
import { isResultTokenOf } from '../../../../src/security/result-tokens.ts';
import type { AttemptStart } from '../../../../src/state/machine/changes.ts';
import { attemptStart } from '../../../support/state/attempt-start.ts';

const key = Buffer.alloc(24, 1);
const body = Buffer.from('{}');
const withKey = (value: string) => ({ secrets: { values: { key: value }, problem: '' } });
const signed = {
  executor: 'http',
  executorConfig: { sign: 'key', result_within: '1h' },
  ...withKey(`whsec_${key.toString('base64')}\n`),
};

function completed(fields: Partial<AttemptStart>): AttemptStart {
  const starts = new InboundStarts('https://jobs.example.com/', (delivery) => (delivery === '7' ? body : undefined));
  return starts.complete(attemptStart(1n, fields));
}

describe('a start message', () => {
  it('of a signed call has the key, and the URL for the result of this attempt', () => {
    const { signing, job, id } = completed(signed);
    const [base, token = ''] = signing?.resultUrl?.split('ping/') ?? [];
    expect([signing?.keys, base]).toEqual([[key], 'https://jobs.example.com/']);
    expect(isResultTokenOf(token, { job, id }, [key])).toBe(true);
  });

  it.each(['hunter22', 'whsec_c2hvcnQ='])('fails if the key is %s', (value) => {
    expect(completed({ ...signed, ...withKey(value) }).secrets?.problem).toMatch(/^the secret key must be whsec_/);
  });

  it('of a command has the body of its webhook, and fails if that was deleted', () => {
    expect(completed({ executor: 'shell', delivery: '7' }).webhookBody).toBe(body);
    expect(completed({ executor: 'shell', delivery: '8' }).secrets?.problem).toContain('no longer stored');
  });
});
