import type { LookupFunction } from 'node:net';
import { describe, expect, it } from 'vitest';
import { sharedLookup } from '../../../../src/http/client.ts';

describe('DNS lookups', () => {
  it('concurrent requests for the same name share one DNS lookup, but its result is not cached', () => {
    const asked: [string, Parameters<LookupFunction>[2]][] = [];
    const heard: unknown[][] = [];
    const lookup = sharedLookup((hostname, _options, callback) => asked.push([hostname, callback]));
    const ask = (hostname: string, family: number): void =>
      lookup(hostname, { family, all: true }, (...answer) => heard.push([hostname, family, ...answer]));
    for (const [hostname, family] of [
      ['a', 0],
      ['a', 0],
      ['a', 4],
      ['b', 0],
    ] as const)
      ask(hostname, family);
    expect(asked.map(([hostname]) => hostname)).toEqual(['a', 'a', 'b']);
    const found = [{ address: '10.0.0.1', family: 4 }];
    asked[0]?.[1](null, found);
    expect(heard).toEqual([
      ['a', 0, null, found, undefined],
      ['a', 0, null, found, undefined],
    ]);
    ask('a', 0);
    expect(asked.map(([hostname]) => hostname)).toEqual(['a', 'a', 'b', 'a']);
  });
});
