import { expect, it } from 'vitest';
import { ResponseCorrector } from '../../../../src/http/response-corrector.ts';

function corrected(...lines: readonly string[]): string {
  const corrector = new ResponseCorrector();
  corrector.requested();
  return corrector.push(Buffer.from([...lines, '', 'body'].join('\r\n'), 'latin1')).toString('latin1');
}

it('does not change a valid response', () => {
  const valid = ['HTTP/1.1 200 OK', 'Server: x', 'Content-Length: 4', 'Date: Wed, 23 Dec 2026 19:45:10 GMT'];
  expect(corrected(...valid)).toBe([...valid, '', 'body'].join('\r\n'));
});

it.each([
  ['repeated lengths', ['Content-Length: 4', 'Server: x', 'Content-Length: 4'], ['Content-Length: 4', 'Server: x']],
  ['a space before the colon', ['Server : x', 'Content-Length: 4'], ['Server: x', 'Content-Length: 4']],
  ['folded lines', ['Server: x', ' y', 'Content-Length: 4'], ['Server: x y', 'Content-Length: 4']],
])('corrects %s', (_, headers, expected) => {
  const status = 'HTTP/1.1 200 OK';
  expect(corrected(status, ...headers)).toBe([status, ...expected, '', 'body'].join('\r\n'));
});
