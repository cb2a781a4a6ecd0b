import { spawnSync } from 'node:child_process';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { decodeLeniently } from '../../../../../src/encoding/input-text.ts';
import { splitAtPercent } from '../../../../../src/importers/crontab/crontab.ts';
import { commentOut, uncomment } from '../../../../../src/importers/crontab/crontab-files.ts';
import { bytesOf, hasForeignBytes, readable, shellWord } from '../../../../../src/importers/crontab/foreign-bytes.ts';

/** The same loops as in cron's do_command.c in Debian, which process one character at a time. */
function splitAsDebian(written: string): { readonly command: string; readonly input: string | null } {
  let command = '';
  let isEscaped = false;
  let at = 0;
  for (; at < written.length; at += 1) {
    const character = written[at] ?? '';
    if (isEscaped) {
      if (character === '%' || character === '\\') command = command.slice(0, -1);
      command += character;
      isEscaped = false;
    } else if (character === '%') break;
    else {
      command += character;
      isEscaped = character === '\\';
    }
  }
  if (at === written.length) return { command, input: null };
  let input = '';
  isEscaped = false;
  for (const character of written.slice(at + 1)) {
    if (isEscaped && character !== '%') input += '\\';
    const sent: string = !isEscaped && character === '%' ? '\n' : character;
    isEscaped = sent === '\\';
    if (!isEscaped) input += sent;
  }
  if (isEscaped) input += '\\';
  return { command, input: input === '' || input.endsWith('\n') ? input : `${input}\n` };
}

const bytes = fc
  .array(fc.oneof(fc.constantFrom(...Buffer.from('a \\%\'"$\n`é€')), fc.integer({ min: 1, max: 255 })), {
    maxLength: 40,
  })
  .map((values) => Buffer.from(values));

describe('a crontab', () => {
  it("a crontab line is split at the same percent signs as by Debian's cron", () => {
    fc.assert(
      fc.property(fc.string({ unit: fc.constantFrom('a', ' ', '\\', '%') }), (written) => {
        expect(splitAtPercent(written, 'debian')).toEqual(splitAsDebian(written));
      }),
    );
  });

  it('emoji are not mistaken for invalid bytes', () => {
    expect([hasForeignBytes('echo 📊'), shellWord('echo 📊'), readable('📊')]).toEqual([false, "'echo 📊'", '📊']);
    expect(bytesOf('📊').toString()).toBe('📊');
  });

  it('a crontab is decoded without losing a byte', () => {
    fc.assert(
      fc.property(bytes, (written) => {
        expect(bytesOf(decodeLeniently(written))).toEqual(written);
      }),
    );
  });

  it('a crontab is restored byte for byte when lines that were commented out are uncommented', () => {
    fc.assert(
      fc.property(bytes, fc.uniqueArray(fc.integer({ min: 1, max: 5 })), (written, numbers) => {
        const lines = new Set(numbers);
        const switched = commentOut(written, new Map(numbers.map((number) => [number, '1a2b3c4d'])));
        const marked = switched
          .toString('latin1')
          .split('\n')
          .filter((line) => line.startsWith('#carillon 1a2b3c4d# '));
        const present = written.length === 0 ? 0 : written.toString('latin1').replace(/\n$/, '').split('\n').length;
        expect(marked).toHaveLength(numbers.filter((number) => number <= present).length);
        expect(uncomment(switched, lines)).toEqual(written);
        const ofOlderRelease = switched.toString('latin1').replaceAll('#carillon 1a2b3c4d# ', '#carillon# ');
        expect(uncomment(Buffer.from(ofOlderRelease, 'latin1'), lines)).toEqual(written);
      }),
    );
  });

  it('texts from a crontab are quoted for shell scripts without changing a byte', () => {
    // Each word ends with a period, because a shell removes newlines at the end of `$(…)`.
    const likeOption = Buffer.from('-Y\xa7', 'latin1');
    const samples = [likeOption, ...fc.sample(bytes, { numRuns: 50 })];
    const words = samples.map((word) => Buffer.concat([word, Buffer.from('.')]));
    const script = words.map((word) => `printf '%s\\0' ${shellWord(decodeLeniently(word))}\n`).join('');
    const { stdout } = spawnSync('/bin/sh', { input: Buffer.from(script), env: { LC_ALL: 'C' } });
    expect(stdout).toEqual(Buffer.concat(words.flatMap((word) => [word, Buffer.from([0])])));
  });
});
