import { expect, it } from 'vitest';
import { readToken, secretFrom, writeToken } from '../../../../src/outbound/token-text.ts';

const token = { secret: secretFrom('random'), cluster: 'c'.repeat(64), name: 'wéb-', isPrefix: true };

it('a registration token contains its secret, its cluster and its names, in characters that need no quotes', () => {
  const text = writeToken(token);
  expect(text).toMatch(/^carillon_host_[\w-]+$/);
  expect(readToken(text)).toEqual(token);
});

it('a registration token that was cut off is not valid', () => {
  const text = writeToken(token);
  expect([...text].map((_, length) => readToken(text.slice(0, length))).filter(Boolean)).toEqual([]);
});
