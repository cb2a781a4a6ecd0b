import type { StringMap } from '../../../common/string-map.ts';
import { sortedKeys } from '../../../encoding/bytes.ts';
import type { SubmittedJob } from '../records.ts';

const partitioners = ['default', 'dkron', 'java'] as const;

export type Partitioner = (typeof partitioners)[number];

export const isPartitioner = (name: string): name is Partitioner => partitioners.some((known) => known === name);

export const describePartitioners = (wrong: string): string =>
  `partitioner must be one of ${partitioners.join(', ')}, but is ${JSON.stringify(wrong)}`;

type BrokerJob = Pick<SubmittedJob, 'executor' | 'executorConfig'>;

/** A value of `queue.durable`: a queue that has to be created is durable, and an existing one is used as it is. */
export const DURABLE_IF_NEW = 'if_new';
const PERSISTENT = '2';

const lacks = (config: StringMap | null, key: string): boolean => !config?.[key] && !config?.[`${key}.file`];

/** Servers send the defaults to the node as settings, so that nodes of all releases apply the same ones. */
export function withBrokerDefaults<Start extends BrokerJob>(start: Start): Start {
  const defaults = brokerDefaults(start);
  if (Object.keys(defaults).length === 0) return start;
  return { ...start, executorConfig: { ...start.executorConfig, ...defaults } };
}

function brokerDefaults({ executor, executorConfig: config }: BrokerJob): StringMap {
  if (executor === 'kafka') return lacks(config, 'partitioner') ? { partitioner: 'dkron' } : {};
  if (executor !== 'rabbitmq') return {};
  return {
    ...(lacks(config, 'queue.durable') && { 'queue.durable': DURABLE_IF_NEW }),
    ...(lacks(config, 'message.delivery_mode') && { 'message.delivery_mode': PERSISTENT }),
  };
}

/** Before 0.14, the partitioner `default` applied. In another partition, a message could overtake earlier ones. */
export function keepPartitioner({ executor, executorConfig }: BrokerJob): Pick<BrokerJob, 'executorConfig'> | null {
  if (executor !== 'kafka' || !lacks(executorConfig, 'partitioner')) return null;
  const config: StringMap = { ...executorConfig, partitioner: 'default' };
  // A cached job must equal its decoded record, whose maps are sorted.
  return { executorConfig: Object.fromEntries(sortedKeys(config).map((key) => [key, config[key] ?? ''])) };
}

/** Files and programs that were written before 0.14 name no partitioner, and saving them again must not move the keys. */
export function withStoredPartitioner<Job extends BrokerJob>(job: Job, stored: () => BrokerJob | undefined): Job {
  const kept = keepPartitioner(job);
  return kept !== null && stored()?.executorConfig?.partitioner === 'default' ? { ...job, ...kept } : job;
}
