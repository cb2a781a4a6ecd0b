import { expect, it } from 'vitest';
import { DecodedRecords } from '../../../../../src/state/machine/decoded-records.ts';

it('a record is only decoded again when its bytes have changed, even if the store reuses its buffer', () => {
  const records = new DecodedRecords();
  const buffer = Buffer.from('a');
  const read = () => records.decode('key', buffer, () => ({ text: buffer.toString() }));
  const first = read();
  expect(read()).toBe(first);
  buffer.write('b');
  expect(read()).toEqual({ text: 'b' });
});
