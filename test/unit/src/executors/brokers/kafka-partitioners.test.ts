import { expect, it } from 'vitest';
import { hashOfKey } from '../../../../../src/executors/brokers/kafka-partitioners.ts';

// The hashes are the test vectors of Kafka's Murmur2 and of FNV-1a.
it.each([
  ['java', '21', -973932308 & 0x7fffffff],
  ['java', 'foobar', -790332482 & 0x7fffffff],
  ['java', 'abc', 479470107],
  ['', 'foobar', -790332482 >>> 0],
  ['default', 'foobar', -790332482 >>> 0],
  ['dkron', '', 2 ** 32 - 0x811c9dc5],
  ['dkron', 'a', 2 ** 32 - 0xe40c292c],
  ['dkron', 'foobar', 2 ** 32 - 0xbf9cf968],
  ['dkron', 'foob', 0x3f5076ef],
])('the partitioner %j hashes the key %j like its model', (partitioner, key, hash) => {
  expect(hashOfKey(key, partitioner)).toBe(hash);
});

it('an unknown partitioner is an error', () => {
  expect(() => hashOfKey('a', 'go')).toThrow('partitioner must be one of default, dkron, java, but is "go"');
});
