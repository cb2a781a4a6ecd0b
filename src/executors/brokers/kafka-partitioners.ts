import { compatibilityPartitioner, defaultPartitioner } from '@platformatic/kafka';
import { describePartitioners, isPartitioner, type Partitioner } from '../../state/jobs/definition/broker-config.ts';

const FNV_OFFSET = 0x811c9dc5;
const FNV_PRIME = 0x01000193;

/** Sarama reads the FNV-1a hash as a signed number, and drops the sign. */
function saramaHash(key: Buffer): number {
  let hash = FNV_OFFSET | 0;
  for (const byte of key) hash = Math.imul(hash ^ byte, FNV_PRIME);
  return Math.abs(hash);
}

const message = { topic: '' };

const hashes: Readonly<Record<Partitioner, (key: Buffer) => number>> = {
  default: (key) => defaultPartitioner(message, key),
  dkron: saramaHash,
  java: (key) => compatibilityPartitioner(message, key),
};

/** Returns the number that, modulo the number of partitions, is the partition of a key. */
export function hashOfKey(key: string, partitioner = ''): number {
  // Upgrading from 0.13: only its servers send no partitioner.
  const name = partitioner || 'default';
  if (!isPartitioner(name)) throw new Error(describePartitioners(name));
  return hashes[name](Buffer.from(key));
}
