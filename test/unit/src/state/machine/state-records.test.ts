import { expect, it } from 'vitest';
import { stamp } from '../../../../../src/common/units.ts';
import { SINGLES_CODE, tables } from '../../../../../src/state/machine/tables.ts';

it('the stored result of a manual run is unchanged after encoding and decoding', () => {
  const kept = { epoch: 3, sequence: 4, result: { type: 'launched', runStamp: stamp(9n) } } as const;
  expect(tables.remembered.decode(tables.remembered.encode(kept))).toEqual(kept);
});

it('each table of the state has a different code', () => {
  const codes = [SINGLES_CODE, ...Object.values(tables).map(({ code }) => code)];
  expect(codes.filter((code, index) => codes.indexOf(code) !== index)).toEqual([]);
});
