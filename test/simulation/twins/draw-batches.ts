import { Dice } from './dice.ts';
import { type History, type Job, type Step, Timetable } from './history.ts';

/** They are closed for several due times. Days are skipped, so their hours must open at times that are played. */
const choices = {
  minutes: ['00:00-00:03; 00:07-01:00', '00:00-00:05; 00:09-01:00'],
  days: ['05:00-11:00', '17:00-23:00'],
} as const;

const EPISODES = 4;

/** Replaces the steps of a history with some that bring several cycles together: failures and their reruns, hours and pauses. */
export function withBatches(history: History, seed: number): History {
  const dice = new Dice(seed);
  const { pace = 'minutes', rounds } = history;
  const roles = (['r', 'w', 'p', 'c'] as const).filter((role) => role in history.jobs);
  const hours = dice.pick(choices[pace]);
  const limited = dice.pick([[], roles, roles, roles.slice(-1), roles.slice(0, 1)]);
  const jobOf = (role: (typeof roles)[number]): Job => {
    const { pause_after_failures: _, ...job } = history.jobs[role] ?? {};
    return { ...job, latest_only: false, ...(limited.includes(role) && { hours }) };
  };
  const repaired = dice.between(3, 9);
  const firsts = roles.filter((role) => history.jobs[role]?.after === undefined);
  const behaviours = firsts.flatMap((role): readonly Step[] => [
    [0, 'behaviour', role, 'fails'],
    [repaired, 'behaviour', role, 'works'],
  ]);
  const timetable = new Timetable();
  const named = firsts.map((role) => `--job $${role}`).join(' ');
  const rerun = `rerun --not-done ${named} --run${dice.pick(['', ' --at-once 1'])}`;
  const requested = timetable.add(repaired + dice.between(1, 3), ['carillon', rerun]);
  for (let left = EPISODES; left > 0; left -= 1) {
    const job = `$${dice.pick(roles)}`;
    const run = `run ${job} --param word=batch-${left} --detach --yes --queue`;
    const lines = dice.pick([
      [run],
      [run, `pause ${job} --until 100h`, `resume ${job}`],
      [run, `jobs disable ${job}`, `jobs enable ${job}`],
      [`stop ${job} --all --waiting`],
      [`rerun --not-done --job ${job} --run`],
    ]);
    let round = dice.between(requested + 1, rounds - 2);
    for (const [at, line] of lines.entries())
      round = timetable.add(round, ['carillon', line]) + (at === 0 ? 1 : dice.between(3, 6));
  }
  const steps = [...behaviours, ...timetable.steps].filter(([round]) => round < rounds);
  const jobs = Object.fromEntries(roles.map((role) => [role, jobOf(role)]));
  return { ...history, jobs, steps: steps.toSorted(([one], [other]) => one - other) };
}
