import { placementRules, priorities } from '../../../src/state/jobs/records.ts';
import type { Dice } from './dice.ts';
import { timeText } from './scenario.ts';

/** How to draw the keys of jobs, apart from their names, schedules and parents. Undefined leaves a key out. */
export const drawnKeys: Readonly<Record<string, (dice: Dice) => unknown>> = {
  tags: (dice) => ({ kind: dice.pick('agent:1', 'agent:1', 'agent') }),
  concurrency: (dice) => dice.oneIn(2, dice.pick('forbid', 'replace', 'queue')),
  latest_only: (dice) => dice.pick(undefined, undefined, true, false),
  retries: (dice) => dice.oneIn(3, dice.pick(1, 2)),
  'retry.interval': (dice) => dice.pick('1500ms', '12500ms', '25s'),
  'retry.elsewhere': (dice) => dice.oneIn(6, true),
  'retention.count': (dice) => dice.oneIn(2, dice.pick(1, 1, 2)),
  'retention.age': (dice) => dice.oneIn(6, '5s'),
  'catchup.policy': (dice) => dice.oneIn(2, dice.pick('skip', 'skip', 'once', 'all')),
  'catchup.window': (dice) => dice.oneIn(10, '15s'),
  'catchup.cap': (dice) => dice.oneIn(10, 2),
  queue_limit: (dice) => dice.pick(1, 3),
  placement: (dice) => dice.oneIn(4, dice.pick('parent', ...placementRules)),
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
  starts_at: (dice) => dice.oneIn(30, timeText(50_000)),
  expires_at: (dice) => dice.oneIn(30, timeText(90_000)),
  ephemeral: (dice) => dice.oneIn(40, true),
  'executor_config.nothing_to_do_codes': (dice) => dice.oneIn(4, '9'),
  'executor_config.no_retry_codes': (dice) => dice.oneIn(10, '1'),
  'executor_config.interpreter': (dice) => dice.oneIn(10, '/bin/bash -e'),
  'executor_config.env_json': (dice) => dice.oneIn(10, '{"LIST":"x,y"}'),
  'executor_config.redirects': (dice) => dice.oneIn(10, 'off'),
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

/** The keys that the generator draws together with others. */
export const structuralKeys = [
  ...['heartbeat.grace', 'heartbeat.timeout', 'trigger.params', 'executor_config.result_within'],
  'name',
  'schedule',
  'parent_job',
  'after.jobs',
  'after.when',
  'after.on',
  'after.within',
  // Only `sum-generator.ts` draws these.
  ...['per_node', 'after.offsets', 'calendars.except', 'calendars.only'],
];

const ofExecutors = (keys: string): readonly string[] => keys.split(/\s+/).map((key) => `executor_config.${key}`);

/** The keys that aren't drawn, by the reason. */
export const irrelevantKeys: Readonly<Record<string, readonly string[]>> = {
  'the generator draws it as `recipients` and `breakages`': ['notify.to'],
  'the twins and the table draw it, and their audit checks it': ['hours'],
  'it is another way to give the size of a rollout': ['rollout.at_once_percent', 'rollout.stop_after_percent'],
  'the simulation sets it': ['executor_config', 'displayname', 'executor', 'executor_config.command'],
  'it only describes the job, or is the default of notify.to': ['owner', 'owner_email', 'metadata'],
  'it only changes due times or pauses': ['timezone', 'clock_change', 'retry.backoff', 'retry.max_interval'],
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
    'heartbeat.success_codes',
    'processors',
    'env_secrets',
    ...ofExecutors(`shell env env_file cwd payload timeout mem_limit success_codes su image entrypoint user mounts network cpus pull
      registry_user registry_password template namespace cluster url method headers body expectCode expectBody debug
      tlsNoVerifyPeer tlsRootCAsFile tlsCertificateFile tlsCertificateKeyFile brokerAddress topic key message partitioner tlsEnable
      tlsInsecureSkipVerify saslUsername saslPassword saslMechanism subject userName password exchange queue.name
      queue.create queue.durable queue.auto_delete queue.exclusive message.body message.base64Body message.content_type
      message.delivery_mode message.messageId project data attributes sign proxy`),
  ],
};
