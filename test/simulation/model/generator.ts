import { Prng } from '../../../bench/support/prng.ts';
import { placementRules, priorities } from '../../../src/state/jobs/records.ts';
import { type Action, agents, type Job, type Phase, parentsOf, type Scenario } from './scenario.ts';

const names = ['a', 'b', 'c', 'd', 'e'];
const [FIRST_ACTION_S, LAST_ACTION_S] = [25, 130];

const timeAt = (seconds: number): string => new Date(Date.UTC(2026, 0, 1) + seconds * 1_000).toISOString();

class Dice {
  readonly #random: Prng;

  constructor(seed: number) {
    this.#random = new Prng(seed);
  }

  pick<const Item>(...items: readonly Item[]): Item {
    return items[this.#random.below(items.length)] as Item;
  }

  between(min: number, max: number): number {
    return this.#random.between(min, max);
  }

  /** Returns the value in one of `odds` cases. */
  oneIn<Value>(odds: number, value: Value): Value | undefined {
    return this.#random.below(odds) === 0 ? value : undefined;
  }
}

/** How to draw each kind of schedule, and how often. Most jobs of a scenario have the same period. */
export const schedules: Readonly<Record<string, readonly [number, (dice: Dice, periodS: number) => string]>> = {
  cron: [8, (dice, periodS) => `${dice.pick(0, 0, 5)}/${periodS} * * * * *`],
  every: [4, (dice, periodS) => `@every ${dice.pick(periodS, periodS, 3, 5)}s`],
  afterEnd: [1, (_, periodS) => `@every ${periodS}s after the last run`],
  at: [1, (dice) => dice.pick(`@at ${timeAt(40)}`, `@after ${timeAt(40)} <PT1H`)],
  manually: [1, () => '@manually'],
};

/** How to draw the keys of jobs, apart from their names, schedules and parents. Undefined leaves a key out. */
export const drawnKeys: Readonly<Record<string, (dice: Dice) => unknown>> = {
  tags: (dice) => ({ kind: dice.pick('agent:1', 'agent:1', 'agent') }),
  concurrency: (dice) => dice.oneIn(3, dice.pick('forbid', 'replace', 'replace', 'queue')),
  retries: (dice) => dice.oneIn(3, dice.pick(1, 2)),
  'retry.interval': (dice) => dice.pick('1500ms', '12500ms', '25s'),
  'retry.elsewhere': (dice) => dice.oneIn(6, true),
  'retention.count': (dice) => dice.oneIn(2, dice.pick(1, 1, 2)),
  'retention.age': (dice) => dice.oneIn(6, '5s'),
  'catchup.policy': (dice) => dice.oneIn(2, dice.pick('skip', 'skip', 'once', 'all')),
  'catchup.window': (dice) => dice.oneIn(10, '15s'),
  'catchup.cap': (dice) => dice.oneIn(10, 2),
  queue_limit: (dice) => dice.pick(1, 3),
  placement: (dice) => dice.oneIn(8, dice.pick(...placementRules)),
  priority: (dice) => dice.oneIn(8, dice.pick(...priorities)),
  run_timeout: (dice) => dice.oneIn(8, '20s'),
  on_lost: (dice) => dice.oneIn(6, 'rerun'),
  max_executions: (dice) => dice.oneIn(12, 1),
  pool: (dice) => dice.oneIn(12, 'shared'),
  'rollout.at_once': (dice) => dice.oneIn(12, 1),
  'rollout.stop_after': (dice) => dice.oneIn(20, 1),
  pause_after_failures: (dice) => dice.oneIn(8, dice.pick(2, 3)),
  params: (dice) => dice.oneIn(2, [{ name: 'order' }]),
  disabled: (dice) => dice.oneIn(40, true),
  starts_at: (dice) => dice.oneIn(30, timeAt(50)),
  expires_at: (dice) => dice.oneIn(30, timeAt(90)),
  ephemeral: (dice) => dice.oneIn(40, true),
  'executor_config.nothing_to_do_codes': (dice) => dice.oneIn(4, '9'),
  'executor_config.no_retry_codes': (dice) => dice.oneIn(10, '1'),
  'notify.on': (dice) => [
    'failure',
    ...dice.pick([], ['recovery'], ['recovery'], ['recovery', 'not_run'], ['recovery', 'missed']),
  ],
  'notify.repeat': (dice) => dice.oneIn(2, dice.pick('once', 'once', '45s')),
  'notify.after_failures': (dice) => dice.oneIn(4, dice.pick(2, 3)),
  'notify.slow_after': (dice) => dice.oneIn(3, '10s'),
  'notify.overdue_after': (dice) => dice.oneIn(3, '35s'),
  'notify.done_by': (dice) => dice.oneIn(4, dice.pick('00:01', '00:02')),
};

/** The keys that `drawJob` and `moveElsewhere` draw themselves. */
export const structuralKeys = [
  ...['heartbeat.grace', 'heartbeat.timeout', 'trigger.params', 'executor_config.result_within'],
  'name',
  'schedule',
  'parent_job',
  'after.jobs',
  'after.when',
  'after.on',
  'after.within',
];

const ofExecutors = (keys: string): readonly string[] => keys.split(/\s+/).map((key) => `executor_config.${key}`);

/** The keys that aren't drawn, by the reason. */
export const irrelevantKeys: Readonly<Record<string, readonly string[]>> = {
  'the simulation sets it': ['executor_config', 'displayname', 'notify.to', 'executor', 'executor_config.command'],
  'it only describes the job, or is the default of notify.to': ['owner', 'owner_email', 'metadata'],
  'it only changes due times or pauses': [
    ...['timezone', 'clock_change', 'calendars.except', 'calendars.only'],
    ...['retry.backoff', 'retry.max_interval'],
  ],
  'it is about single runs, and is no trouble of the job': [
    'notify.memory_over',
    'notify.cpu_over',
    'notify.faster_than',
  ],
  'it only decides which requests are accepted': [
    'heartbeat.post_only',
    'trigger.from',
    'trigger.secret',
    'trigger.when',
  ],
  'it only decides what a process does, and whether it fails': [
    'processors',
    'env_secrets',
    ...ofExecutors(`shell interpreter env env_json redirects cwd payload timeout mem_limit success_codes su image entrypoint user mounts network cpus pull
      registry_user registry_password template namespace cluster url method headers body expectCode expectBody debug
      tlsNoVerifyPeer tlsRootCAsFile tlsCertificateFile tlsCertificateKeyFile brokerAddress topic key message tlsEnable
      tlsInsecureSkipVerify saslUsername saslPassword saslMechanism subject userName password exchange queue.name
      queue.create queue.durable queue.auto_delete queue.exclusive message.body message.base64Body message.content_type
      message.delivery_mode message.messageId project data attributes sign proxy`),
  ],
};

function drawJob(dice: Dice, name: string, earlier: readonly string[], periodS: number): Job {
  const job: Record<string, unknown> = { name };
  const parents = [...new Set(earlier.length === 0 ? [] : [dice.pick(...earlier), dice.pick(...earlier)])];
  const shape =
    parents.length === 0
      ? 'root'
      : parents.length > 1
        ? dice.pick('root', 'join', 'join', 'child')
        : dice.pick('root', 'child');
  const on = dice.oneIn(6, dice.pick('failure', 'end'));
  if (shape === 'root') {
    const draws = Object.values(schedules).flatMap(([weight, draw]) => Array<typeof draw>(weight).fill(draw));
    job.schedule = dice.pick(...draws)(dice, periodS);
  } else if (shape === 'join')
    job.after = { jobs: parents, when: dice.oneIn(8, 'any'), on, within: dice.oneIn(3, dice.pick('9s', '30s')) };
  else if (on === undefined) job.parent_job = parents[0];
  else job.after = { jobs: parents.slice(0, 1), on };
  for (const [path, draw] of Object.entries(drawnKeys)) {
    const [value, [key = '', inner]] = [draw(dice), path.split('.')];
    if (value !== undefined) job[key] = inner === undefined ? value : { ...(job[key] as object), [inner]: value };
  }
  if (job.concurrency !== 'queue') job.queue_limit = undefined;
  const drawn: Job = JSON.parse(JSON.stringify(job));
  // The model couldn't tell which attempt such a retry repeats if there is one on each node.
  return drawn.tags.kind === 'agent' ? { ...drawn, retry: { interval: drawn.retry?.interval ?? '1s' } } : drawn;
}

function drawPhases(dice: Dice, { name: job, executor_config: config }: Job): readonly Phase[] {
  return Array.from({ length: dice.pick(0, 1, 1, 2) + Number(config?.nothing_to_do_codes !== undefined) }, () => {
    const fromS = dice.between(0, 110);
    const does = dice.pick(
      'fail',
      'fail',
      'fail',
      'slow',
      ...(config?.nothing_to_do_codes ? Array(6).fill('idle') : []),
    );
    const node = dice.oneIn(4, dice.pick(...agents));
    return { job, fromS, toS: Math.min(LAST_ACTION_S, fromS + dice.pick(8, 25, 45, 70)), does, ...(node && { node }) };
  });
}

function drawAction(dice: Dice, jobs: readonly Job[], isCalm: boolean): Action {
  // Users don't act at due times, so that the model knows what came first.
  const atS = dice.between(FIRST_ACTION_S, LAST_ACTION_S) + 0.55;
  const [job, node, forS] = [dice.pick(...jobs).name, dice.pick(...agents), dice.pick(6, 15, 40)];
  const ofUsers: readonly Action[] = [
    { atS, type: 'run', job },
    { atS, type: dice.pick('trial', 'runFailed', 'stop', 'stop', 'resume', 'rename'), job },
    { atS, type: 'runOn', job, node },
    { atS, type: dice.pick('plan', 'plan', 'disable'), job, forS },
    { atS, type: 'pause', job, forS, onResume: dice.pick('skip', 'run-once') },
    { atS, type: 'backfill', job, dueS: dice.pick(-600, -600, 20, 40, 60) },
    { atS, type: 'rerun', job },
    { atS, type: 'rerun' },
    { atS, type: 'acknowledge' },
  ];
  const faults: readonly Action[] = [
    { atS, type: dice.pick('killLeader', 'killServers', 'breakReceivers'), forS },
    { atS, type: dice.pick('killAgent', 'cutAgent', 'cutAgent'), node, forS },
  ];
  return dice.pick(...ofUsers, ...(isCalm ? [] : [...faults, ...faults]));
}

export function drawScenario(seed: number): Scenario {
  const dice = new Dice(seed);
  const periodS = dice.pick(10, 20, 20);
  const jobs = names.slice(0, dice.between(2, 5)).map((name, at) => drawJob(dice, name, names.slice(0, at), periodS));
  const isCalm = dice.pick(true, false);
  const actions = Array.from({ length: dice.between(1, 8) }, () => drawAction(dice, jobs, isCalm));
  const servers = isCalm ? 1 : dice.pick(1, 1, 3);
  const waits = dice.oneIn(30, true) ?? false;
  const phases = jobs.flatMap((job) => drawPhases(dice, job));
  // Most commands are short, so a fault would rarely hit one.
  const faults = actions.filter(({ type }) => /^(kill|cut)/.test(type));
  const hit = faults.map(({ atS }): Phase => {
    const toS = Math.floor(atS);
    return { job: dice.pick(...jobs).name, fromS: toS - periodS, toS, does: 'slow' };
  });
  const scenario = { seed, servers, waits, jobs, phases: [...phases, ...hit], actions };
  const drawn = dice.pick(scenario, scenario, moveElsewhere(dice, scenario, periodS));
  return { ...drawn, actions: drawn.actions.toSorted((a, b) => a.atS - b.atS) };
}

/** Turns one job into a heartbeat, lets an application report its results, or lets webhooks start it. */
function moveElsewhere(dice: Dice, scenario: Scenario, periodS: number): Scenario {
  const kind = dice.pick('heartbeat', 'heartbeat', 'result', 'trigger');
  const chosen = dice.pick(...scenario.jobs.filter((one) => kind !== 'heartbeat' || parentsOf(one).length === 0));
  const { name } = chosen;
  const replace = (job: object, changes: Partial<Scenario>): Scenario => {
    const jobs = scenario.jobs.map((one): Job => (one === chosen ? JSON.parse(JSON.stringify(job)) : one));
    return { ...scenario, jobs, ...changes };
  };
  if (kind === 'trigger') {
    const atS = dice.between(FIRST_ACTION_S, LAST_ACTION_S - 20) + 0.55;
    const hooks = [0, 1, 2, dice.between(3, 20)].map(
      (afterS): Action => ({ atS: atS + afterS, type: 'runByHook', job: name }),
    );
    return replace(
      { ...chosen, trigger: { params: { order: 'order' } } },
      { actions: [...scenario.actions, ...hooks] },
    );
  }
  // Carillon can't stop what runs elsewhere, and learns no exit code with a meaning.
  const actions = scenario.actions.filter(
    (one) => !('job' in one && one.job === name && /stop|trial|runOn/.test(one.type)),
  );
  const phases = scenario.phases.map(({ node, ...phase }): Phase => {
    if (phase.job !== name) return { ...phase, ...(node && { node }) };
    const isSilent = kind === 'heartbeat' && dice.pick(true, false);
    return { ...phase, does: isSilent ? 'silent' : phase.does === 'idle' ? 'fail' : phase.does };
  });
  const tags = { kind: 'agent:1' };
  if (kind === 'result') {
    const concurrency = chosen.concurrency === 'replace' ? undefined : chosen.concurrency;
    const own = {
      tags,
      concurrency,
      run_timeout: undefined,
      on_lost: undefined,
      executor_config: { result_within: '40s' },
    };
    return replace({ ...chosen, ...own }, { actions, phases });
  }
  // Pings are sent just before users act, so a leader that is killed at a due time hasn't answered yet.
  const atPing = (one: Action): Action =>
    one.type === 'killLeader' ? { ...one, atS: Math.ceil(one.atS / periodS) * periodS + 0.55 } : one;
  const { notify, retention } = chosen;
  const heartbeat = { grace: '4s', timeout: '40s' };
  return replace(
    { name, schedule: `0/${periodS} * * * * *`, tags, heartbeat, notify, retention },
    { actions: actions.map(atPing), phases },
  );
}
