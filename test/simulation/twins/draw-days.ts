import { Dice } from './dice.ts';
import {
  type Behaviour,
  type Event,
  type History,
  type Job,
  type Jobs,
  type Role,
  type Step,
  Timetable,
} from './history.ts';

/* Histories of four days with outbound agents, in which hosts stay away, lose their tags, and jobs leave their file. */

const ROUNDS = 16;
const EPISODES = 5;

const schedules = ['0 */6 * * *', '0 */6 * * *', '0 6,18 * * *', '0 6 * * *'];
/** No attempt may be running while time is skipped. */
const behaviours: readonly Behaviour[] = ['works', 'works', 'works', 'fails', 'fails once', 'fails on a1'];

const optionalKeys: readonly Job[] = [{ concurrency: 'forbid' }, { retries: 1 }, { catchup: { window: '7h' } }];

function drawKeys(dice: Dice): Job {
  const drawn = optionalKeys.filter(() => dice.between(1, 4) === 1);
  return Object.assign({}, ...drawn, dice.pick([{}, {}, { latest_only: true }, { latest_only: false }]));
}

function drawJobs(dice: Dice): Jobs {
  const all = { tags: { kind: 'agent' } };
  const onServer = { tags: { node: 's1' } };
  const schedule = dice.pick(schedules);
  const w = { ...dice.pick([all, all, all, { tags: { node: 'a1' } }]), ...drawKeys(dice), schedule };
  const instances = { ...w, ...all, per_node: true };
  const after = { after: { jobs: ['$w'] }, ...drawKeys(dice) };
  return dice.pick<Jobs>([
    { w },
    { w: instances },
    { w: instances, c: { ...after, placement: 'parent', per_node: true } },
    { w, c: { ...after, ...onServer } },
    { w, c: { ...after, ...onServer } },
    { w, c: { ...after, placement: 'parent' } },
    { w, p: { ...onServer, schedule }, c: { ...after, ...onServer, after: { jobs: ['$w', '$p'] } } },
    { w: { tags: { node: 'a1' }, ...drawKeys(dice), trigger: { from: 'url' } } },
  ]);
}

/** Returns events that follow each other, with some rounds in between. */
function drawEpisode(dice: Dice, jobs: Jobs, round: number): readonly Event[] {
  const role = dice.pick<Role>(['w', ...(['w', 'p', 'c'] as const).filter((one) => one in jobs)]);
  const job = `$${role}`;
  const commands = (...lines: readonly string[]): readonly Event[] => lines.map((line) => ['carillon', line]);
  const host = dice.pick(['a1', 'a2']);
  const outage: readonly Event[] = [
    [dice.pick(['crash', 'shut down'] as const), host],
    ['start', host],
  ];
  const retagging = (hosts: readonly string[]): readonly Event[] => [
    ['tag', hosts, 'other'],
    ['tag', hosts, 'agent'],
  ];
  return dice.pick<readonly Event[]>([
    outage,
    outage,
    outage,
    [['crash', host], ['backup'], ['start', host]],
    retagging([host]),
    retagging(['a1', 'a2']),
    [['prune'], ['revert']],
    [['delete'], ['undo deletion']],
    commands(`nodes cordon ${host}`, `nodes uncordon ${host}`),
    commands(`run ${job} --param word=round-${round} --detach --yes`),
    commands(`rerun ${job} --failed-nodes --run --yes`),
    commands(`stop ${job} --all --waiting`),
    commands(`pause ${job} --until 100h --on-resume ${dice.pick(['run-once', 'skip'])}`, `resume ${job}`),
    commands(`jobs disable ${job}`, `jobs enable ${job}`),
    commands('jobs skip $w'),
    commands(`rerun --not-done --job ${job} --run`),
    commands(`jobs dismiss --job ${job} --yes`),
  ]);
}

export function drawDays(seed: number): History {
  const dice = new Dice(seed);
  const jobs = drawJobs(dice);
  const anyRound = (): number => dice.between(1, ROUNDS - 4);
  const timetable = new Timetable();
  for (let left = EPISODES; left > 0; left -= 1) {
    let round = anyRound();
    for (const event of drawEpisode(dice, jobs, round)) round = timetable.add(round, event) + dice.between(1, 7);
    if (jobs.w?.trigger !== undefined) timetable.add(anyRound(), ['deliver']);
  }
  timetable.add(anyRound(), ['backup']);
  const roles = (['w', 'w', 'p', 'c'] as const).filter((role) => role in jobs);
  const changes = roles.map((role): Step => [anyRound(), 'behaviour', role, dice.pick(behaviours)]);
  const steps = [...changes, ...timetable.steps].filter(([round]) => round < ROUNDS);
  return { pace: 'days', jobs, steps: steps.toSorted(([one], [other]) => one - other), rounds: ROUNDS };
}
