import { type Action, type Job, type Phase, type Scenario, timeText } from './scenario.ts';

/** Returns the job that Carillon would see if it ignored a key, such as `retry.interval`. */
export function withoutKey(job: Job, path: string): Job {
  const [key = '', inner] = path.split('.');
  const value = inner === undefined || job[key] === undefined ? undefined : { ...job[key], [inner]: undefined };
  const needsSchedule = key === 'schedule' || (key === 'parent_job' && job.parent_job !== undefined);
  return { ...job, [key]: value, ...(needsSchedule && { schedule: '@manually' }) };
}

type Keys = Partial<Job>;

const onAllNodes = { tags: { kind: 'agent' } } as const;

const job = (name: string, keys: Keys): Job => ({
  name,
  tags: { kind: 'agent:1' },
  ...((keys.after ?? keys.parent_job) === undefined && { schedule: '0/10 * * * * *' }),
  ...keys,
});

/** The jobs are called a to d. `does`: what the first one does between the seconds 15 and 45. */
const scenario = (jobs: readonly Keys[], does?: Phase['does'], ...actions: readonly Action[]): Scenario => ({
  seed: 1,
  servers: 1,
  jobs: jobs.map((keys, at) => job('abcd'.charAt(at), keys)),
  phases: does === undefined ? [] : [{ job: 'a', fromS: 15, toS: 45, does }],
  actions,
});

const outage = { atS: 15.55, type: 'killServers', forS: 40 } as const;
const retried = { retries: 1, retry: { interval: '4s' } };
const notify = (keys: Job['notify']): Keys => ({ notify: { on: ['failure'], ...keys } });
const heartbeat = { grace: '4s', timeout: '40s' };
const delivery = { atS: 25.55, type: 'deliver', job: 'a', order: 'h1' } as const;

const periodic = (given: Scenario): Scenario => ({ ...given, isPeriodic: true, midnightS: 60 });
const early = { schedule: '0/20 * * * * *' };
const late = { schedule: '14/20 * * * * *' };

/** For each key, a scenario in which the model notices if Carillon ignores it. A value can follow the key. */
export const keyWitnesses: Readonly<Record<string, Scenario>> = {
  schedule: scenario([{}]),
  tags: scenario([{}]),
  concurrency: scenario([{ concurrency: 'forbid' }], 'slow'),
  'concurrency: queue': scenario([{ concurrency: 'queue' }], 'slow'),
  'concurrency: replace': scenario([{ concurrency: 'replace' }], 'slow'),
  queue_limit: scenario([{ concurrency: 'queue', queue_limit: 3 }], 'slow'),
  latest_only: scenario([{ latest_only: true }], 'fail'),
  retries: scenario([retried], 'fail'),
  'retry.interval': scenario([retried], 'fail'),
  'retry.elsewhere': scenario([{ retries: 2, retry: { interval: '1s', elsewhere: true } }], 'fail'),
  'catchup.policy': scenario([{ catchup: { policy: 'skip' } }], undefined, outage),
  'catchup.window': scenario([{ catchup: { window: '15s' } }], undefined, outage),
  'catchup.cap': scenario([{ catchup: { cap: 2 } }], undefined, outage),
  placement: scenario([{ placement: 'sticky' }]),
  'placement: parent': scenario([{}, { parent_job: 'a', placement: 'parent' }]),
  run_timeout: scenario([{ run_timeout: '20s' }], 'slow'),
  max_executions: scenario([{ max_executions: 1 }], 'slow'),
  pool: scenario([{ pool: 'shared' }, { pool: 'shared' }]),
  rollout: scenario([{ ...onAllNodes, rollout: { at_once: 1 } }]),
  'rollout.stop_after': scenario([{ ...onAllNodes, rollout: { at_once: 1, stop_after: 1 } }], 'fail'),
  pause_after_failures: scenario([{ pause_after_failures: 2 }], 'fail'),
  disabled: scenario([{ disabled: true }]),
  starts_at: scenario([{ starts_at: timeText(45_000) }]),
  expires_at: scenario([{ expires_at: timeText(45_000) }]),
  ephemeral: scenario([{ ephemeral: true }]),
  parent_job: scenario([{}, { parent_job: 'a' }]),
  'after.when': scenario([{}, {}, { after: { jobs: ['a', 'b'], when: 'any' } }]),
  'after.on': scenario([{}, { after: { jobs: ['a'], on: 'failure' } }], 'fail'),
  'after.within': scenario([{}, {}, { after: { jobs: ['a', 'b'], within: '9s' } }], 'slow'),
  'after.offsets': periodic(scenario([early, late, { after: { jobs: ['a', 'b'], offsets: { b: '14s' } } }])),
  'calendars.except': periodic(scenario([{ ...early, calendars: { except: ['second-day'] } }, { parent_job: 'a' }])),
  'calendars.only': periodic(scenario([{ ...early, calendars: { only: ['second-day'] } }, { parent_job: 'a' }])),
  per_node: periodic({
    ...scenario([{ ...early, ...onAllNodes, per_node: true, concurrency: 'forbid' }]),
    phases: [{ job: 'a', fromS: 15, toS: 45, does: 'slow', node: 'a1' }],
  }),
  'heartbeat.grace': scenario([{ schedule: '0/20 * * * * *', heartbeat }], 'silent'),
  'trigger.params': scenario([{ trigger: { params: { order: 'order' } } }], undefined, delivery),
  'executor_config.nothing_to_do_codes': scenario([{ executor_config: { nothing_to_do_codes: '9' } }], 'idle'),
  'executor_config.no_retry_codes': scenario([{ ...retried, executor_config: { no_retry_codes: '1' } }], 'fail'),
  'executor_config.interpreter': scenario([{ executor_config: { interpreter: '/bin/bash -e' } }]),
  'executor_config.env_json': scenario([{ executor_config: { env_json: '{"LIST":"x,y"}' } }]),
  'executor_config.redirects': scenario([{ executor_config: { redirects: 'off' } }]),
  'executor_config.result_within': scenario([{ executor_config: { result_within: '40s' } }]),
  'notify.on': scenario([notify({ on: ['failure', 'recovery'] })], 'fail'),
  'notify.repeat': scenario([notify({ repeat: 'once' })], 'fail'),
  'notify.after_failures': scenario([notify({ after_failures: 3 })], 'fail'),
  'notify.slow_after': scenario([notify({ slow_after: '10s' })], 'slow'),
  'notify.overdue_after': scenario([notify({ overdue_after: '35s' })], 'fail'),
  'notify.done_by': scenario([{ schedule: '0/20 * * * * *', ...notify({ done_by: '00:01' }) }], 'fail'),
};

/** The scenarios in which the sum notices the mutants `sum-…`. */
export const sumWitnesses: Readonly<Record<string, Scenario>> = {
  'a host is away': periodic(
    scenario([{ ...early, ...onAllNodes, per_node: true, catchup: { window: '15s' } }], undefined, {
      atS: 22.55,
      type: 'killAgent',
      node: 'a1',
      forS: 90,
    }),
  ),
  'a waiting join gains a leader that has already run': periodic(
    scenario(
      [early, early, { schedule: '6/20 * * * * *' }, { after: { jobs: ['b', 'c'], within: '30s' } }],
      undefined,
      {
        atS: 44.55,
        type: 'editJoin',
        job: 'd',
        after: { jobs: ['a', 'b', 'c'], within: '30s' },
      },
    ),
  ),
};

/**
 * The keys whose effect the model doesn't see, or only in part: the file of a test that does, and a text in it. Commands are
 * simulated, so the model only sees that they get their settings.
 */
export const testsOfKeys: Readonly<Record<string, readonly [file: string, text: string]>> = {
  'retention.count': ['test/interaction/jobs/retention.txt', 'retention=2'],
  'retention.age': ['test/interaction/scheduler/retention.txt', 'retention=10,1m'],
  placement: ['test/interaction/dispatcher/spreading.txt', 'least_loaded'],
  priority: ['test/interaction/dispatcher/queues.txt', 'priority=high'],
  on_lost: ['test/interaction/node/on-lost.txt', 'on_lost="rerun"'],
  'rollout.at_once': ['test/interaction/jobs/rollout.txt', 'rollout=2'],
  params: ['test/unit/src/state/runs/run-placeholders.test.ts', 'params'],
  'heartbeat.timeout': ['test/unit/actors/api/inbound/pings.test.ts', 'arrives after the timeout'],
  'executor_config.interpreter': ['test/unit/src/executors/shell/scripts.test.ts', 'names the missing interpreter'],
  'executor_config.env_json': [
    'test/unit/src/executors/shell/scripts.test.ts',
    'variables whose values contain commas',
  ],
  'executor_config.redirects': ['test/unit/src/executors/http/http.slow.test.ts', 'if redirects are off'],
};
