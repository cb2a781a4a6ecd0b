import { Dice } from './dice.ts';
import { type Event, type History, type Job, Timetable } from './history.ts';

/** Days are skipped, so their hours must open at times that are played: a due time, or an hour before one. */
const choices = {
  minutes: ['00:00-00:03; 00:06-00:09', '00:04-00:08; 00:11-01:00', '00:03-01:00', '00:00-00:05; 00:08-01:00'],
  days: ['17:00-05:00', '05:00-11:00', '06:00-12:00', '23:00-07:00; 11:00-13:00'],
} as const;

const REQUESTS = 3;

/** Gives some jobs of a history `hours`, and adds runs that are queued, or start anyway. */
export function withHours(history: History, seed: number): History {
  const dice = new Dice(seed);
  const { pace = 'minutes', rounds } = history;
  const roles = Object.keys(history.jobs);
  const limited = new Set([dice.pick(roles), dice.pick(roles)]);
  const jobOf = (role: string, job: Job): Job =>
    limited.has(role) ? { ...job, hours: dice.pick(choices[pace]) } : job;
  const jobs = Object.fromEntries(Object.entries(history.jobs).map(([role, job]) => [role, jobOf(role, job)]));
  const timetable = new Timetable();
  timetable.steps.push(...history.steps.filter(([, type]) => type !== 'behaviour'));
  for (let left = REQUESTS; left > 0; left -= 1) {
    const job = `$${dice.pick([...limited])}`;
    const run = `run ${job} --param word=request-${left} --detach --yes`;
    const line = dice.pick([
      `${run} --queue`,
      `${run} --queue`,
      `${run} --anyway`,
      `rerun --not-done --job ${job} --run --anyway`,
    ]);
    timetable.add(dice.between(1, rounds - 4), ['carillon', line] satisfies Event);
  }
  const behaviours = history.steps.filter(([, type]) => type === 'behaviour');
  const steps = [...behaviours, ...timetable.steps].filter(([round]) => round < rounds);
  return { ...history, jobs, steps: steps.toSorted(([one], [other]) => one - other) };
}
