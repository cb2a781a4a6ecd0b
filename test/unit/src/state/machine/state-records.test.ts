import { describe, expect, it } from 'vitest';
import { stamp } from '../../../../../src/common/units.ts';
import { encodePlain } from '../../../../../src/encoding/msgpack.ts';
import { SINGLES_CODE, tables } from '../../../../../src/state/machine/tables.ts';

describe('the stored result of a manual run', () => {
  const kept = { epoch: 3, sequence: 4, result: { type: 'launched', runStamp: stamp(9n) } } as const;

  it('the stored result of a manual run is unchanged after encoding and decoding', () => {
    expect(tables.remembered.decode(tables.remembered.encode(kept))).toEqual(kept);
  });

  it('the stored result of a manual run can be decoded from the older format, which includes the job', () => {
    const job = ['job1', 'its fields'];
    expect(tables.remembered.decode(encodePlain([1, 3, 4, ['launched', job, 9n]]))).toEqual(kept);
  });
});

it('each table of the state has a different code', () => {
  const codes = [SINGLES_CODE, ...Object.values(tables).map(({ code }) => code)];
  expect(codes.filter((code, index) => codes.indexOf(code) !== index)).toEqual([]);
});
