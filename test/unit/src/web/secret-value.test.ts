import { expect, it } from 'vitest';
import { secretValueOf } from '../../../../src/web/pages/secrets/secret-value.ts';

it.each([
  ['a token', 'token-1', 'token-1'],
  ['a token that was copied with its line break', 'token-1\n', 'token-1'],
  ['spaces', ' a b ', ' a b '],
  ['several lines', '-----BEGIN KEY-----\nabc\n-----END KEY-----\n', '-----BEGIN KEY-----\nabc\n-----END KEY-----\n'],
])('the value of a secret may be %s', (_, text, value) => {
  expect(secretValueOf(text)).toBe(value);
});
