import type { NightStep, Nights } from '../../../../../dist/api-types.d.ts';
import { dateFormat } from '../../../format/formats.ts';
import { shownRun } from '../../../format/shown-run.ts';
import type { StateName } from '../../../format/states.ts';
import { clockWords, fieldTime } from '../../../format/time-of-day.ts';

export type Night = Nights['nights'][number];
export type Links = Nights['jobs'];

export const stateOfStep = (step: NightStep): StateName => shownRun(step).state;

export const stepIn = ({ steps }: Night, job: string): NightStep | undefined => steps.find((step) => step.job === job);

/** Returns the jobs that directly or indirectly run after this one, in their order. */
export function followersOf(jobs: Links, job: string): readonly string[] {
  const found = new Set([job]);
  for (const { name, parents } of jobs) if (parents.some((parent) => found.has(parent))) found.add(name);
  return [...found].slice(1);
}

/** Returns the step that starts selected: the first one that went wrong in the latest such night, or else the last one. */
export function firstChoice(nights: readonly Night[]): { readonly night: Night; readonly step: NightStep } | undefined {
  const isCause = (step: NightStep): boolean =>
    !step.is_done && !['running', 'blocked', 'skipped'].includes(step.state);
  const night = nights.findLast(({ steps }) => steps.some(isCause)) ?? nights.at(-1);
  const step = night?.steps.find(isCause) ?? night?.steps.at(-1);
  return night && step && { night, step };
}

/** Formats a part of a time in the browser's time zone, as all other pages do. */
export const localWords = (at: string, options: Intl.DateTimeFormatOptions): string =>
  dateFormat(options).format(Date.parse(at));

export const nightWords = (at: string): string =>
  `${localWords(at, { weekday: 'short', day: 'numeric', month: 'long' })}, ${clockWords(Date.parse(at))}`;

export type NamedStep = Pick<NightStep, 'job' | 'at' | 'for'>;

/** Adds the time in the job's zone if it differs, because that is the date whose work the step does. */
export function stepWords({ at, for: local }: NamedStep): string {
  const here = fieldTime(Date.parse(at)).replace('T', ' ');
  if (local.startsWith(here)) return nightWords(at);
  const isSameDay = local.startsWith(here.slice(0, 10));
  return `${nightWords(at)} (${local.slice(isSameDay ? 11 : 0, 16)} in the job's time zone)`;
}

/** Joins names as in a sentence, and counts them if there are many. */
export const listWords = (names: readonly string[]): string =>
  names.length > 6 ? `${names.length} jobs` : names.join(', ').replace(/, ([^,]*)$/, ' and $1');
