import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { errorGroupKey, errorText } from '../../../../../src/state/outputs/error-groups.ts';

const red = (text: string): string => `\u001b[1;31m${text}\u001b[0m`;

describe('errorGroupKey', () => {
  it.each([
    ['numbers', 'worker 3: 1,204 rows lost, took 1m12.5s', 'worker 12: 7 rows lost, took 900ms'],
    ['negative numbers', 'offset -12 is invalid', 'offset 7 is invalid'],
    ['addresses', 'no route to 10.0.0.4:5432', 'no route to 10.0.17.250:5433'],
    [
      'UUIDs',
      'order 7d444840-abcd-11d1-b245-5ffdce74fad2 is locked',
      'order 00000000-beef-4000-8000-000000000000 is locked',
    ],
    ['other IDs', 'request req_8fK2xZ was rejected', 'request req_x7Kq2Zp was rejected'],
    ['colours', red('ERROR: disk full'), 'ERROR: disk full'],
    ['a time at the start', '2027-03-26T14:02:11.123Z disk full', '[26/Mar/2027:15:00:00 +0100] disk full'],
    ['a missing time', 'Mar  6 14:02:11 disk full', 'disk full'],
    ['other times', 'token expired on Fri, 26 Mar 2027 14:02:11 GMT', 'token expired on Sat, 1 May 2027 03:00:00 GMT'],
    ['aligned numbers', 'read    7 of 9 files', 'read 1200 of 1300 files'],
  ])('ignores %s', (_, one, other) => expect(errorGroupKey(one)).toBe(errorGroupKey(other)));

  it('ignores the name of the job', () => {
    expect(errorGroupKey('backup-a: disk full', 'backup-a')).toBe(errorGroupKey('backup-b: disk full', 'backup-b'));
    expect(errorGroupKey('backup-ab: disk full', 'backup-a')).toContain('backup-ab');
  });

  it('returns different keys for different words', () => {
    expect(errorGroupKey('mail01 is down')).not.toBe(errorGroupKey('web01 is down'));
    expect(errorGroupKey('404 Not Found')).not.toBe(errorGroupKey('502 Bad Gateway'));
  });

  const words = fc.stringMatching(/^[a-z]{1,9}$/);
  const value = fc.oneof(
    fc.nat().map(String),
    fc.uuid(),
    fc.date({ min: new Date(0), max: new Date('2099-01-01'), noInvalidDate: true }).map((at) => at.toISOString()),
    fc.ipV4(),
    fc.nat().map((number) => red(String(number))),
  );

  it('returns the same key for lines that only differ in the values between their words', () => {
    const parts = fc.array(fc.tuple(words, value, value), { minLength: 1, maxLength: 8 });
    fc.assert(
      fc.property(parts, (all) => {
        const [one, other] = [1, 2].map((index) => all.map((part) => `${part[0]} ${part[index]}`).join(' '));
        expect(errorGroupKey(one ?? '')).toBe(errorGroupKey(other ?? ''));
        expect(errorGroupKey(one ?? '')).toBe(all.map(([word]) => `${word} 0`).join(' '));
      }),
    );
  });

  it.each(['1', '1-', 'a1', '1:', 'Mar ', '\u001b[', ' ', '0.'])('reads a long line of %j quickly', (part) => {
    // With quadratic time, this would take minutes.
    expect(errorGroupKey(part.repeat(300_000)).length).toBeLessThan(1_000);
  });
});

describe('errorText', () => {
  it.each([
    ['2027-03-26 14:02:11,123 ERROR disk full', 'ERROR disk full'],
    ['[14:02:11] disk full', 'disk full'],
    ['404 Not Found', '404 Not Found'],
    ['3-2-1 backup failed', '3-2-1 backup failed'],
  ])('removes only a time: %s', (line, text) => expect(errorText(line)).toBe(text));
});
