const partitioners = ['default', 'dkron', 'java'] as const;

export type Partitioner = (typeof partitioners)[number];

export const isPartitioner = (name: string): name is Partitioner => partitioners.some((known) => known === name);

export const describePartitioners = (wrong: string): string =>
  `partitioner must be one of ${partitioners.join(', ')}, but is ${JSON.stringify(wrong)}`;
