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
import { paces } from './pace.ts';

/* Histories of twelve minutes with gossiping agents, in which runs overlap, hang and wait for their retries. */

const ROUNDS = 24;
const EPISODES = 9;

const schedules = ['1,5,9 0 * * *', '1,4,7,10 0 * * *', '2,7 0 * * *', '3 0 * * *', '1,2,3,4,5,6,7,8,9,10 0 * * *'];
const behaviours: readonly Behaviour[] = [
  'works',
  'fails',
  'fails',
  'fails once',
  'fails on a1',
  'is slow',
  'fails slowly',
  'hangs',
];

/** Each is a list of alternatives, of which a job gets one or none. */
const optionalKeys: readonly (readonly Job[])[] = [
  [{ concurrency: 'forbid' }, { concurrency: 'queue' }, { concurrency: 'replace' }],
  [{ retries: 1, retry: { interval: '34s' } }],
  [{ pause_after_failures: 1 }, { pause_after_failures: 2 }],
  [{ on_lost: 'rerun' }],
  [{ catchup: { policy: 'once', window: '10m' } }, { catchup: { policy: 'skip' } }, { catchup: { window: '10m' } }],
];

function drawKeys(dice: Dice): Job {
  const drawn = optionalKeys.filter(() => dice.between(1, 3) === 1).map((choices) => dice.pick(choices));
  const latestOnly = dice.pick([{}, { latest_only: true }, { latest_only: false }]);
  return Object.assign({}, ...drawn, latestOnly);
}

function drawJobs(dice: Dice): Jobs {
  const one = { tags: { node: 'a1' } };
  const other = { tags: { node: 'a2' } };
  const all = { tags: { kind: 'agent' } };
  const place = dice.pick([one, one, one, one, all, { ...all, rollout: { stop_after: 1 } }]);
  const work = { ...place, ...drawKeys(dice) };
  const w = { ...work, schedule: dice.pick(schedules) };
  // A stop or a crash ends overlapping runs at the same moment, and they would reach the child in a random order.
  const on = 'concurrency' in work ? dice.pick([{}, { on: 'end' }]) : {};
  const child = { after: { jobs: ['$w'], ...on }, placement: 'parent', ...drawKeys(dice) };
  const join = { after: { jobs: ['$w', '$p'], ...on }, ...other, ...drawKeys(dice) };
  const afterRoot = { after: { jobs: ['$r'] } };
  return dice.pick<Jobs>([
    { w },
    { w },
    { w },
    { w: { ...work, trigger: { from: 'url' } } },
    { w, c: child },
    { w, c: child },
    { w, p: { ...other, schedule: dice.pick([w.schedule, '2,6,10 0 * * *']) }, c: join },
    { r: { ...other, schedule: w.schedule }, w: { ...work, ...afterRoot }, p: { ...other, ...afterRoot }, c: join },
  ]);
}

/** Returns an event, and possibly a second one that reverses it some rounds later. */
function drawEpisode(dice: Dice, jobs: Jobs, round: number): readonly Event[] {
  const role = dice.pick<Role>(['w', ...(['r', 'w', 'p', 'c'] as const).filter((one) => one in jobs)]);
  const job = `$${role}`;
  const commands = (...lines: readonly string[]): readonly Event[] => lines.map((line) => ['carillon', line]);
  const host = dice.pick(['a1', 'a1', 'a1', 'a2', 's1']);
  const onResume = dice.pick(['run-once', 'run-once', 'skip']);
  const edit = dice.pick([{ command: `edited ${round}` }, ...optionalKeys.flat()]);
  const plan: Event = ['plan', `key-${round}`, dice.pick(['37s', '97s'])];
  const ofSchedule: readonly (readonly Event[])[] = [
    commands(`jobs move ${job} --by=${dice.pick(['1m', '2m', '3m', '-1m'])} --yes`),
    commands(`jobs move ${job} --by=2m --yes`),
    commands(`jobs skip ${job}`),
    commands(`jobs backfill ${job}@ --from 2026-01-01 --run`),
    [['edit', role, { schedule: dice.pick(schedules) }]],
  ];
  const ofChain = [
    commands(`rerun --job ${job}@ --for 2026-01-01T00:01 --run`),
    commands(`jobs done ${job}@ --for 2026-01-01T00:01 --run`),
  ];
  return dice.pick<readonly Event[]>([
    [
      ['crash', host],
      ['start', host],
    ],
    [
      [dice.pick(['crash', 'shut down'] as const), host],
      ['start', host],
    ],
    commands('nodes cordon a1', 'nodes uncordon a1'),
    commands(`run ${job} --param word=round-${round} --detach --yes`),
    commands(`run ${job} --param word=round-${round} --detach --yes`, `rerun ${job} --failed-nodes --run --yes`),
    commands(`run ${job} --node a1 --detach --yes`),
    commands(`stop ${job} --all`),
    commands(`stop ${job} --all --waiting`),
    commands(`pause ${job} --until 1h --on-resume ${onResume}`, `resume ${job}`),
    commands(`pause ${job} --until 133s --on-resume ${onResume}${dice.pick(['', ' --hold-planned'])}`),
    commands(`resume ${job}`),
    commands(`jobs disable ${job}`, `jobs enable ${job}`),
    commands(`rerun --not-done --job ${job} --run`),
    commands(`rerun --from 00:00 --job ${job} --run`),
    commands(`jobs dismiss --job ${job} --yes`),
    commands(`rerun --not-done --job ${job} --latest --run`),
    [['edit', role, edit]],
    [['edit', role, edit], ...commands(`jobs undo ${job}`)],
    [['delete'], ['undo deletion']],
    [plan],
    [plan, ['cancel', `key-${round}`]],
    ...(jobs[role]?.schedule === undefined ? [] : ofSchedule),
    ...('c' in jobs ? ofChain : []),
  ]);
}

function dueRoundsOf({ r, w }: Jobs): readonly number[] {
  const [minutes = ''] = String(r?.schedule ?? w?.schedule ?? schedules[0]).split(' ');
  return minutes.split(',').map((minute) => (Number(minute) * 60_000) / paces.minutes.roundMs);
}

export function drawMinutes(seed: number): History {
  const dice = new Dice(seed);
  const jobs = drawJobs(dice);
  const anyRound = (): number => dice.between(1, ROUNDS - 4);
  const timetable = new Timetable();
  // A host that fails at a random time is rarely away for long after a due time.
  if (dice.between(1, 3) === 1) {
    const crashed = timetable.add(dice.pick(dueRoundsOf(jobs)) - 1, ['crash', 'a1']);
    timetable.add(crashed + dice.between(4, 8), ['start', 'a1']);
  }
  for (let left = EPISODES; left > 0; left -= 1) {
    let round = anyRound();
    for (const event of drawEpisode(dice, jobs, round)) round = timetable.add(round, event) + dice.between(1, 7);
    if (left % 3 === 0) timetable.add(anyRound(), ['backup']);
    if (left % 2 === 1 && jobs.w?.trigger !== undefined) timetable.add(anyRound(), ['deliver']);
  }
  const roles = (['w', 'w', 'w', 'p', 'c', 'c'] as const).filter((role) => role in jobs);
  const changes = roles.map((role, at): Step => [at === 0 ? 0 : anyRound(), 'behaviour', role, dice.pick(behaviours)]);
  const steps = [...changes, ...timetable.steps].filter(([round]) => round < ROUNDS);
  return { jobs, steps: steps.toSorted(([one], [other]) => one - other), rounds: ROUNDS };
}
