import type { SubmittedJob } from '../records.ts';

const partitioners = ['default', 'dkron', 'java'] as const;

export type Partitioner = (typeof partitioners)[number];

export const isPartitioner = (name: string): name is Partitioner => partitioners.some((known) => known === name);

export const describePartitioners = (wrong: string): string =>
  `partitioner must be one of ${partitioners.join(', ')}, but is ${JSON.stringify(wrong)}`;

type KafkaJob = Pick<SubmittedJob, 'executor' | 'executorConfig'>;

export const hasPartitioner = ({ executor, executorConfig }: KafkaJob): boolean =>
  executor === 'kafka' && (executorConfig?.partitioner ?? '') !== '';

/** Other producers of the topic put a key into another partition, so its messages lose their order. */
export function* partitionerWarnings({ executor, executorConfig }: KafkaJob) {
  if (executor !== 'kafka') return;
  const { key = '', partitioner = '' } = executorConfig ?? {};
  const field = 'executor_config';
  if (partitioner === '' && key !== '') {
    const text =
      "Dkron and Kafka's Java client put the same key into other partitions. To agree with them, set executor_config.partitioner to dkron or java; to keep the current partitions, set it to default";
    yield { text, field, isNote: true };
  }
  if (partitioner !== '' && !isPartitioner(partitioner) && !partitioner.includes('${'))
    yield { text: `executor_config.${describePartitioners(partitioner)}, so every run will fail`, field };
}
