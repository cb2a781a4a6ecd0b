import type { NightStep, Nights } from '../../../../../dist/api-types.d.ts';
import { dateFormat } from '../../../format/formats.ts';
import { type StateName, shownRunStates } from '../../../format/states.ts';
import { isZone, ownZone } from '../../../format/zone.ts';

export type Night = Nights['nights'][number];
export type Links = Nights['jobs'];

export const stateOfStep = ({ state }: NightStep): StateName =>
  state === 'repaired' || state === 'marked' ? state : shownRunStates[state];

export const isDone = ({ state }: NightStep): boolean => ['succeeded', 'repaired', 'marked'].includes(state);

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
    !isDone(step) && !['running', 'blocked', 'skipped'].includes(step.state);
  const night = nights.findLast(({ steps }) => steps.some(isCause)) ?? nights.at(-1);
  const step = night?.steps.find(isCause) ?? night?.steps.at(-1);
  return night && step && { night, step };
}

/** Formats a time such as `2026-12-24 01:00:00`. It stays in the zone of the chain, because that names its nights. */
export const localWords = (local: string, options: Intl.DateTimeFormatOptions): string =>
  dateFormat({ ...options, timeZone: 'UTC' }).format(Date.parse(`${local.replace(' ', 'T')}Z`));

export const nightWords = (local: string): string =>
  `${localWords(local, { weekday: 'short', day: 'numeric', month: 'long' })}, ${local.slice(11, 16)}`;

/** Returns the zone in which the page shows all its times, so that they can be compared with the names of the nights. */
export const zoneOf = ({ timezone }: Nights): string => (isZone(timezone) ? timezone : ownZone);

export const endWords = (at: string | number, timeZone: string, hasDay = true): string =>
  dateFormat({ ...(hasDay && { weekday: 'short' }), hour: '2-digit', minute: '2-digit', timeZone }).format(
    new Date(at),
  );

/** Joins names as in a sentence, and counts them if there are many. */
export const listWords = (names: readonly string[]): string =>
  names.length > 6 ? `${names.length} jobs` : names.join(', ').replace(/, ([^,]*)$/, ' and $1');
