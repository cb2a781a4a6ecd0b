import { expect, it } from 'vitest';
import { createWorkEnd } from '../../../../actors/executor/core/tracked-attempts.ts';

const killed = { error: 'signal: killed', way: { code: 'signal', value: 'killed' } } as const;

it.each([
  ['an unexplained KILL mentions memory', killed, null, /^\[carillon: .*out of memory\]\n$/],
  ['a shell whose command was killed mentions memory', { error: 'exit status 137', exitCode: 137 }, null, /memory/],
  ['a shutdown is named', { error: 'exit status 143', exitCode: 143 }, 'node', /its node shut down/],
  ['a KILL after a request only names the request', killed, 'request', /^\[carillon: stopped by request\]\n$/],
  ['a time limit gets no further line', { ...killed, way: { code: 'time_limit', value: '1' } }, null, /^$/],
] as const)('%s', (_, how, stop, added) => {
  const result = { success: false, output: Buffer.from('copying\n'), droppedBytes: 0, ...how };
  const text = Buffer.from(createWorkEnd('backup', result, stop, 1_000).output).toString();
  const own = `${how.error}\ncopying\n`;
  expect([text.slice(0, own.length), text.slice(own.length)]).toEqual([own, expect.stringMatching(added)]);
});

it('a broken pipe is the cause of the failure, whatever the job has printed last', () => {
  const output = Buffer.from('report-1.csv\n');
  const result = { success: false, error: 'exit status 141', exitCode: 141, output, droppedBytes: 0 };
  expect(createWorkEnd('backup', result, null, 1_000).ending?.cause).toContain('wrote to a pipe');
});
