/* The placeholders that identify a run: `${run.id}`, `${run.attempt}` and `${job.name}`. */

export type RunFacts = Readonly<Record<'run.id' | 'run.attempt' | 'job.name', string>>;

const fact = /\$\{(run\.id|run\.attempt|job\.name)\}/g;

export const fillRunFacts = (text: string, facts: RunFacts): string =>
  text.replace(fact, (_, name: keyof RunFacts) => facts[name]);

export const withoutRunFacts = (text: string): string => text.replace(fact, '');

export const hasRunFacts = (text: string): boolean => text.search(fact) >= 0;
