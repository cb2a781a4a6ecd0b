import { Dice } from './dice.ts';
import { drawnKeys } from './keys.ts';
import {
  type Action,
  agents,
  type Breakage,
  isOnAllNodes,
  isPoll,
  type Job,
  type Phase,
  parentsOf,
  type Scenario,
  timeText,
} from './scenario.ts';

const names = ['a', 'b', 'c', 'd', 'e'];
const trigger = { params: { order: 'order' } };
const [FIRST_ACTION_S, LAST_ACTION_S] = [25, 130];

/** How to draw each kind of schedule, and how often. Most jobs of a scenario have the same period. */
export const schedules: Readonly<Record<string, readonly [number, (dice: Dice, periodS: number) => string]>> = {
  cron: [8, (dice, periodS) => `${dice.pick(0, 5)}/${periodS} * * * * *`],
  every: [4, (dice, periodS) => `@every ${dice.pick(periodS, periodS, 3, 5)}s`],
  afterEnd: [1, (_, periodS) => `@every ${periodS}s after the last run`],
  at: [1, (dice) => dice.pick(`@at ${timeText(40_000)}`, `@after ${timeText(40_000)} <PT1H`)],
  manually: [1, () => '@manually'],
};

/** Removes the keys whose values are undefined. */
export const tidy = (job: object): Job => JSON.parse(JSON.stringify(job));

/** Draws what starts a job: a schedule, or some of the earlier jobs. */
function drawStart(dice: Dice, earlier: readonly string[], periodS: number): object {
  const parents = [...new Set(earlier.length === 0 ? [] : [dice.pick(...earlier), dice.pick(...earlier)])];
  const shapes = [['root'], ['root', 'root', 'child', 'child', 'child'], ['root', 'join', 'join', 'join', 'child']];
  const shape = dice.any(shapes[parents.length] ?? []);
  const on = dice.oneIn(6, dice.pick('failure', 'end'));
  if (shape === 'root') return { schedule: dice.weighted(Object.values(schedules))(dice, periodS) };
  if (shape === 'child') return on === undefined ? { parent_job: parents[0] } : { after: { jobs: [parents[0]], on } };
  return { after: { jobs: parents, when: dice.oneIn(8, 'any'), on, within: dice.oneIn(3, dice.pick('9s', '30s')) } };
}

export function drawJob(dice: Dice, name: string, earlier: readonly string[], periodS: number): Job {
  const keys: Record<string, unknown> = { name, ...drawStart(dice, earlier, periodS) };
  for (const [path, draw] of Object.entries(drawnKeys)) {
    const value = draw(dice);
    const [key = '', inner] = path.split('.');
    if (value !== undefined) keys[key] = inner === undefined ? value : { ...(keys[key] as object), [inner]: value };
  }
  const job = tidy(keys);
  // With `when: any`, the model wouldn't know on how many nodes the job runs.
  const hasNoParent = job.placement === 'parent' && (parentsOf(job).length === 0 || job.after?.when === 'any');
  return tidy({
    ...job,
    queue_limit: job.concurrency === 'queue' ? job.queue_limit : undefined,
    placement: hasNoParent ? undefined : job.placement,
    // The model couldn't tell which attempt a retry on another node repeats if there is one on each node.
    retry: isOnAllNodes(job) || job.placement === 'parent' ? { interval: job.retry?.interval } : job.retry,
  });
}

/** A child that runs where its parent ran ignores its tags. It gets the parent's, so that the model knows its nodes. */
function withTagsOfParents(jobs: readonly Job[]): readonly Job[] {
  const tagsOf = (job: Job): Job['tags'] => {
    const parent = jobs.find(({ name }) => name === parentsOf(job)[0]);
    return job.placement === 'parent' && parent !== undefined ? tagsOf(parent) : job.tags;
  };
  return jobs.map((job) => ({ ...job, tags: tagsOf(job) }));
}

export function drawPhases(dice: Dice, job: Job): readonly Phase[] {
  return Array.from({ length: dice.pick(0, 1, 1, 2) + Number(isPoll(job)) }, () => {
    const fromS = dice.between(0, 110);
    const toS = Math.min(LAST_ACTION_S, fromS + dice.pick(8, 25, 45, 70));
    const does = dice.weighted<Phase['does']>([
      [3, 'fail'],
      [job.concurrency === undefined ? 1 : 3, 'slow'],
      [isPoll(job) ? 6 : 0, 'idle'],
    ]);
    const node = dice.oneIn(4, dice.pick(...agents));
    return { job: job.name, fromS, toS, does, ...(node && { node }) };
  });
}

/** Users don't act at due times, so that the model knows what came first. */
export const drawTime = (dice: Dice): number => dice.between(FIRST_ACTION_S, LAST_ACTION_S) + 0.55;

export function drawFault(dice: Dice): Action {
  const [atS, forS] = [drawTime(dice), dice.pick(6, 15, 40)];
  return dice.pick<Action>(
    { atS, type: dice.pick('killLeader', 'killServers', 'breakReceivers'), forS },
    { atS, type: dice.pick('killAgent', 'cutAgent', 'cutAgent'), node: dice.pick(...agents), forS },
    { atS, type: dice.pick('killLeader', 'killAgents', 'killAgents'), forS },
  );
}

/** Half of the scenarios have no faults. The actions of users are only chosen while a scenario is played. */
export function drawScenario(seed: number): Scenario {
  const dice = new Dice(seed);
  const periodS = dice.pick(10, 20, 20);
  const jobs = names.slice(0, dice.between(2, 5)).map((name, at) => drawJob(dice, name, names.slice(0, at), periodS));
  const faults = Array.from({ length: dice.pick(0, 0, 0, 1, 2, 3) }, () => drawFault(dice));
  // Most commands are short, so a fault would rarely hit one.
  const hit = faults.map(({ atS }): Phase => {
    const toS = Math.floor(atS);
    return { job: dice.pick(...jobs).name, fromS: toS - periodS, toS, does: 'slow' };
  });
  const scenario: Scenario = {
    seed,
    servers: faults.length === 0 ? 1 : dice.pick(1, 1, 3),
    waits: dice.oneIn(30, true) ?? false,
    jobs,
    phases: [...jobs.flatMap((job) => drawPhases(dice, job)), ...hit],
    actions: faults,
    choicesS: [...new Set(Array.from({ length: dice.between(1, 8) }, () => drawTime(dice)))],
  };
  const varied = dice.weighted([
    [2, () => scenario],
    [1, () => withPauseByFailures(dice, scenario)],
    [2, () => withAbsentHost(dice, scenario, periodS)],
    [3, () => withWebhook(dice, scenario)],
    [2, () => withPayments(dice, scenario)],
    [1, () => withStopBetweenNodes(dice, scenario)],
    [2, () => withHeartbeat(dice, scenario, periodS)],
    [2, () => withDeadlineOfJoin(dice, scenario, periodS)],
    [3, () => withLateResults(dice, scenario)],
  ])();
  const placed = { ...varied, jobs: withTagsOfParents(varied.jobs) };
  return dice.pick(false, true) ? withTeams(dice, placed) : placed;
}

function drawBreakages(dice: Dice, count: number, owner: Pick<Breakage, 'job'>): readonly Breakage[] {
  const kinds = new Set(Array.from({ length: count }, () => dice.pick('named', 'slack', 'webhook', 'mail')));
  return [...kinds].map((kind) => {
    const fromS = dice.pick(0, dice.between(0, 80));
    const toS = dice.oneIn(2, fromS + dice.pick(15, 45, 90));
    return { ...owner, kind, defect: dice.pick('rejects', 'down', 'picky'), fromS, ...(toS && { toS }) };
  });
}

/** Lets some jobs rely on the default recipients or opt out, and adds recipients that break. */
function withTeams(dice: Dice, scenario: Scenario): Scenario {
  const jobs = scenario.jobs.map((job) =>
    dice.weighted<Job>([
      [4, job],
      [3, { ...job, recipients: 'default' }],
      [1, tidy({ ...job, recipients: 'default', notify: undefined })],
      [1, { ...job, recipients: 'none' }],
    ]),
  );
  const withOwn = jobs.filter(({ recipients }) => recipients === undefined);
  const ofJobs = withOwn.flatMap(({ name }) => drawBreakages(dice, dice.pick(0, 1, 1, 2), { job: name }));
  const addition = dice.oneIn<Action[]>(3, [{ atS: drawTime(dice), type: 'addDefaults' }]) ?? [];
  return {
    ...scenario,
    teams: dice.pick('ownErrors', 'sameError'),
    waits: scenario.servers === 1 && (dice.oneIn(8, true) ?? false),
    jobs,
    breakages: [...drawBreakages(dice, dice.between(0, 3), {}), ...ofJobs],
    actions: [...scenario.actions, ...addition],
  };
}

/** Changes one job. Children can't run on its node if it runs elsewhere. */
function replaceJob({ jobs }: Scenario, job: Job): readonly Job[] {
  const isWithoutNode = (child: Job): boolean => job.heartbeat !== undefined && parentsOf(child)[0] === job.name;
  return jobs.map((one) =>
    tidy(one.name === job.name ? job : isWithoutNode(one) ? { ...one, placement: undefined } : one),
  );
}

const rootsIn = ({ jobs }: Scenario): readonly Job[] => jobs.filter((job) => parentsOf(job).length === 0);

function withWebhook(dice: Dice, scenario: Scenario): Scenario {
  const job = dice.pick(...rootsIn(scenario));
  const schedule = dice.pick(job.schedule, undefined);
  return {
    ...scenario,
    jobs: replaceJob(scenario, tidy({ ...job, schedule, trigger })),
  };
}

/** Lets a job fail until it is paused, and a user look at it afterwards. */
function withPauseByFailures(dice: Dice, scenario: Scenario): Scenario {
  const chosen = dice.pick(...rootsIn(scenario));
  const job = tidy({ ...chosen, schedule: '0/10 * * * * *', retries: undefined, pause_after_failures: 2 });
  const failures: Phase = { job: job.name, fromS: 15, toS: dice.pick(45, 90), does: 'fail' };
  const lookS = dice.between(40, 70) + 0.55;
  return {
    ...scenario,
    jobs: replaceJob(scenario, job),
    phases: [failures, ...scenario.phases],
    choicesS: [...new Set([lookS, ...(scenario.choicesS ?? [])])],
  };
}

/** Lets a host be away while a job for all hosts is due. It returns within the job's window for catching up, or later. */
function withAbsentHost(dice: Dice, scenario: Scenario, periodS: number): Scenario {
  const chosen = dice.pick(...rootsIn(scenario));
  const job = tidy({
    ...chosen,
    schedule: `0/${periodS} * * * * *`,
    tags: { kind: 'agent' },
    retry: { interval: chosen.retry?.interval },
    catchup: { window: dice.pick('15s', '60s') },
  });
  const type = dice.pick('killAgent', 'cutAgent');
  const absence: Action = { atS: drawTime(dice), type, node: dice.pick(...agents), forS: 40 };
  const follow = (child: Job): Job =>
    tidy({ ...child, placement: 'parent', retry: { interval: child.retry?.interval } });
  const jobs = replaceJob(scenario, job).map((one) =>
    one.parent_job === job.name ? dice.pick(one, follow(one), follow(one)) : one,
  );
  return { ...scenario, jobs, actions: [absence] };
}

/** Lets deliveries of which each counts arrive while the first or the second job of their chain is paused or disabled. */
function withPayments(dice: Dice, scenario: Scenario): Scenario {
  const starts = [
    { trigger, latest_only: false },
    { parent_job: 'a', latest_only: undefined },
  ];
  const jobs = scenario.jobs.map((job, at) =>
    at < starts.length ? tidy({ ...job, schedule: undefined, after: undefined, ...starts[at] }) : job,
  );
  const [atS, job] = [drawTime(dice), dice.pick('a', 'b', 'b')];
  const obstacle = dice.pick<Action>(
    { atS, type: 'pause', job, forS: 15, onResume: 'run-once' },
    { atS, type: 'disable', job, forS: 15 },
  );
  const payments = [1, 4, 7].map(
    (afterS): Action => ({ atS: atS + afterS, type: 'deliver', job: 'a', order: `h${afterS}` }),
  );
  return { ...scenario, jobs, actions: [...scenario.actions, obstacle, ...payments] };
}

/** Lets a user stop a run that counts while its nodes are at different points: in a rollout, or because one is away. */
function withStopBetweenNodes(dice: Dice, scenario: Scenario): Scenario {
  const chosen = dice.pick(...rootsIn(scenario));
  const job = tidy({
    ...chosen,
    schedule: '0/20 * * * * *',
    tags: { kind: 'agent' },
    retry: { interval: chosen.retry?.interval },
    latest_only: false,
  });
  const dueS = dice.pick(40, 60, 80);
  const stop: Action = { atS: dueS + 6.55, type: 'stop', job: job.name, isWhole: true };
  if (dice.pick(true, false, false)) {
    const absence: Action = { atS: dueS - 14.45, type: 'killAgent', node: dice.pick(...agents), forS: 40 };
    return {
      ...scenario,
      jobs: replaceJob(scenario, { ...job, catchup: { window: '60s' } }),
      actions: [absence, stop],
    };
  }
  const slow: Phase = { job: job.name, fromS: dueS + dice.pick(0, 0.2), toS: dueS + 5, does: 'slow' };
  const jobs = replaceJob(scenario, { ...job, rollout: { at_once: 1 } });
  return { ...scenario, jobs, phases: [slow, ...scenario.phases], actions: [...scenario.actions, stop] };
}

/** Lets the third job wait for two independent ones, and gives it a deadline. Chance alone rarely leads to this. */
function withDeadlineOfJoin(dice: Dice, scenario: Scenario, periodS: number): Scenario {
  const starts = [
    { schedule: `0/${periodS} * * * * *` },
    dice.pick<object>({ schedule: `5/${periodS} * * * * *` }, { schedule: `@every ${periodS}s` }, { trigger }),
    { after: { jobs: dice.pick(['a', 'b'], ['b', 'a']) } },
  ];
  const jobs = scenario.jobs.map((job, at): Job => {
    const keys = { ...job, schedule: undefined, parent_job: undefined, after: undefined, placement: undefined };
    const notify = at === 2 ? { ...job.notify, done_by: dice.pick('00:01', '00:02') } : job.notify;
    return at < starts.length ? tidy({ ...keys, ...starts[at], notify }) : job;
  });
  return { ...scenario, jobs };
}

/** Carillon learns no exit code with a meaning from what runs elsewhere, and there is only one host. */
const phasesElsewhere = ({ phases }: Scenario, job: string, change: (does: Phase['does']) => Phase['does']) =>
  phases.map((phase): Phase => {
    const { fromS, toS, does } = phase;
    return phase.job === job ? { job, fromS, toS, does: change(does === 'idle' ? 'fail' : does) } : phase;
  });

/** Lets an application report the results of one job. With the shorter time limit, its slow runs report too late. */
function withLateResults(dice: Dice, scenario: Scenario): Scenario {
  const { concurrency, ...chosen } = dice.pick(...scenario.jobs);
  // The model doesn't know which of several overlapping attempts has the last word.
  const within = chosen.retries === undefined ? dice.pick('20s', '20s', '40s') : '40s';
  const fromS = dice.between(10, 60);
  const slow: Phase = { job: chosen.name, fromS, toS: fromS + 20, does: 'slow' };
  const job = tidy({
    ...chosen,
    run_timeout: undefined,
    on_lost: undefined,
    placement: undefined,
    tags: { kind: 'agent:1' },
    concurrency: concurrency === 'replace' ? undefined : concurrency,
    executor_config: { result_within: within },
  });
  const phases = [...phasesElsewhere(scenario, job.name, (does) => does), slow];
  const answers = dice.pick(undefined, 'ok', 'timeout');
  if (answers === undefined) return { ...scenario, jobs: replaceJob(scenario, job), phases };
  // The call ends the attempt. A retry would overlap its work, and retention could delete it before the report arrives.
  const answered = tidy({ ...job, retries: undefined, retention: undefined, ephemeral: undefined });
  const failures: Phase = { job: job.name, fromS: fromS + 20, toS: fromS + 45, does: 'fail' };
  return { ...scenario, answers, jobs: replaceJob(scenario, answered), phases: [...phases, failures] };
}

function withHeartbeat(dice: Dice, scenario: Scenario, periodS: number): Scenario {
  const { name, notify, retention } = dice.pick(...rootsIn(scenario));
  const heartbeat = { grace: '4s', timeout: '40s' };
  const job = tidy({
    name,
    schedule: `0/${periodS} * * * * *`,
    tags: { kind: 'agent:1' },
    heartbeat,
    notify,
    retention,
  });
  // The manual requires `rid` if runs can overlap. They do if they are slow, or if an outage delays their last ping.
  const isServerKilled = scenario.actions.some(({ type }) => type === 'killLeader' || type === 'killServers');
  const pings = isServerKilled ? undefined : dice.pick(undefined, 'withoutRid', 'onlyEnd');
  const change = (does: Phase['does']): Phase['does'] =>
    does === 'slow' && pings !== undefined ? 'silent' : dice.pick(does, 'silent');
  // Pings are sent just before users act, so a leader that is killed at a due time hasn't answered yet.
  const atPing = (one: Action): Action =>
    one.type === 'killLeader' ? { ...one, atS: Math.ceil(one.atS / periodS) * periodS + 0.55 } : one;
  return {
    ...scenario,
    ...(pings && { pings }),
    jobs: replaceJob(scenario, job),
    phases: phasesElsewhere(scenario, name, change),
    actions: scenario.actions.map(atPing),
  };
}
