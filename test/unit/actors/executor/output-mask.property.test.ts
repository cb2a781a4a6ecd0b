import { spawnSync } from 'node:child_process';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { MaskedStream, OutputMask } from '../../../../actors/executor/core/output-mask.ts';
import { needs } from '../../../support/processes/programs.ts';

const bytesOf = (text: string): Uint8Array => new Uint8Array(Buffer.from(text));
const whole = { isCut: false, isOver: true };

/** Returns the masked output of a text that is written in chunks of these sizes. */
function streamed(mask: OutputMask, text: string, sizes: readonly number[]): string {
  const stream = new MaskedStream(mask);
  const out: Uint8Array[] = [];
  let rest = bytesOf(text);
  for (const size of sizes) {
    out.push(stream.write(rest.subarray(0, size)));
    rest = rest.subarray(size);
  }
  return Buffer.concat([...out, stream.write(rest), stream.end()]).toString();
}

describe('secrets in job output', () => {
  // With only a few letters, secrets often overlap with themselves and each other.
  const value = fc.string({ unit: fc.constantFrom('a', 'b', 'ü'), minLength: 4, maxLength: 9 });
  const text = fc.string({ unit: fc.constantFrom('a', 'b', 'ü', ' ', '\n'), maxLength: 60 });
  const sizes = fc.array(fc.nat({ max: 7 }), { maxLength: 30 });

  it('secrets in the output are masked even if they are split between chunks, and nothing else is masked', () => {
    fc.assert(
      fc.property(fc.array(value, { minLength: 1, maxLength: 3 }), text, text, sizes, (values, before, after, cuts) => {
        const mask = new OutputMask(values);
        const written = before + (values[0] ?? '') + after;
        const shown = streamed(mask, written, cuts);
        for (const one of values) expect(shown).not.toContain(one);
        expect(shown).toBe(mask.text(written));
        const plain = 'an output without any of them\n';
        expect(streamed(mask, plain, cuts)).toBe(plain);
      }),
    );
  });

  it('secrets in the output are masked as plain text, in Base64 and in a URL', () => {
    const any = fc.string({ unit: 'grapheme', minLength: 4, maxLength: 200 }).filter((one) => one.trim().length >= 4);
    fc.assert(
      fc.property(any, fc.string({ maxLength: 5 }), sizes, (secret, before, cuts) => {
        const mask = new OutputMask([secret]);
        const written = [
          secret,
          encodeURIComponent(secret),
          JSON.stringify({ secret }),
          Buffer.from(secret).toString('base64'),
          Buffer.from(before + secret).toString('base64url'),
        ];
        const shown = streamed(mask, written.join('\t'), cuts).split('\t');
        const own = Buffer.from(secret).toString('base64').replace(/=+$/, '').slice(0, -1);
        expect(shown.join('\t')).not.toContain(secret);
        expect(shown.join('\t')).not.toContain(encodeURIComponent(secret));
        expect(shown.join('\t')).not.toContain(own);
        expect(shown.at(-1)?.length).toBeLessThan((written.at(-1)?.length ?? 0) / 2 + 16);
      }),
    );
  });
});

it.each([
  ['correct horse', 'the password is correct horse!', 'the password is ***!'],
  ['first line\nthe second\nx', '> the second\n> x', '> ***\n> x'],
  ['correct horse', 'it was killed: correct ho', 'it was killed: ***'],
  ['a token of some length', 'it has "a token of some le" in line 1', 'it has "***" in line 1'],
  ['a"b\\c', '{"password":"a\\"b\\\\c"}', '{"password":"***"}'],
  ['a"b\\c', JSON.stringify({ body: '{"password":"a\\"b\\\\c"}' }), JSON.stringify({ body: '{"password":"***"}' })],
])('the output mask hides %j in %j', (secret, output, shown) => {
  expect(new OutputMask([secret]).text(output)).toBe(shown);
});

it('if the beginning of the output was dropped in the middle of a secret, the rest of this secret is masked', () => {
  const mask = new OutputMask(['correct horse']);
  const shown = (isCut: boolean): string =>
    Buffer.from(mask.whole(bytesOf('ect horse, and more'), { ...whole, isCut })).toString();
  expect([shown(true), shown(false)]).toEqual(['***, and more', 'ect horse, and more']);
});

it('the output mask hides a long secret that base64(1) has split into several lines', () => {
  const secret = 'A long key, of several lines in Base64. '.repeat(5).trim();
  const lines =
    Buffer.from(`${secret}\n`)
      .toString('base64')
      .match(/.{1,76}/g) ?? [];
  const shown = new OutputMask([secret]).text(lines.join('\n'));
  expect(shown.replaceAll('***', '').length).toBeLessThan(8);
});

describe('secrets that a program has escaped', () => {
  const secrets = ['Winter!2031', 'ab/cd+efgh=', `it's a "$ecret" \\ (*~<&>)`, "Grüße'2031€", 'tab\tand😀'];

  /** Each line of the output must contain the secret between `from-` and `-to`. */
  function expectMasked(program: string, script: string, lines: number, locale = 'C.UTF-8'): void {
    for (const secret of secrets) {
      const env = { PATH: process.env.PATH, LC_ALL: locale, VALUE: `from-${secret}-to` };
      const { stdout } = spawnSync(program, ['-c', script], { env, stdio: ['ignore', 'pipe', 'ignore'] });
      const shown = Buffer.from(new OutputMask([secret]).whole(stdout, whole)).toString();
      expect(shown.match(/from-.*-to/g)).toEqual(Array(lines).fill('from-***-to'));
    }
  }

  it.each(['C', 'C.UTF-8'])('are masked in the quotes of bash with the locale %s', (locale) => {
    expectMasked('bash', 'exec 2>&1; printf "%q\\n" "$VALUE"; export -p; set -x; : "$VALUE"', 3, locale);
  });

  it('are masked in the URLs, JSON and quotes of Python', needs('python3'), () => {
    const script = `import json, os, shlex, urllib.parse as url
for write in url.quote, url.quote_plus, json.dumps, repr, shlex.quote: print(write(os.environ["VALUE"]))`;
    expectMasked('python3', script, 5);
  });

  it.each([
    ['curl', 'Winter!2031', 'Winter%212031'],
    ['curl, in a query', 'ab/cd+efgh=', 'ab%2fcd%2befgh%3d'],
    ['an HTML form', 'a b*c~!', 'a+b*c%7E%21'],
    ['PHP', 'ab/cd+efgh=', 'ab\\/cd+efgh='],
    ['Go', 'a<b>&ü', 'a\\u003cb\\u003e\\u0026ü'],
    ['Gson', 'ab/cd+efgh=', 'ab/cd+efgh\\u003d'],
    ['.NET', 'ab/cd+e"fgh=', 'ab/cd\\u002Be\\u0022fgh='],
    ['bash -x, in JSON', `it's "it"`, `it'\\''s \\"it\\"`],
  ])('are masked as written by %s', (_, secret, written) => {
    expect(new OutputMask([secret]).text(`<${written}>`)).toBe('<***>');
  });
});
