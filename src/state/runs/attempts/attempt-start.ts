import { attemptIdOf, wallMsOf } from '../../../common/units.ts';
import { withCurrentDefaults } from '../../conversion/previous-settings.ts';
import { withBrokerDefaults } from '../../jobs/definition/broker-config.ts';
import { interpreterFor } from '../../jobs/definition/script-config.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { AttemptStart } from '../../machine/changes.ts';
import { isUpgradingFrom013, type RuleSource } from '../../machine/command-levels.ts';
import { demandOfJob, type PlacedJob, withOverrides } from '../../nodes/targets.ts';
import { isExclusive, isLimited, retryPauses } from '../launch/launch-rules.ts';
import type { AttemptRecord, RunInput } from '../records.ts';
import { deadlineOf, withTimeLeft } from './run-timeout.ts';

/* What a node gets in order to start an attempt. */

type StartedJob = Parameters<typeof isExclusive>[0] &
  Parameters<typeof isLimited>[0] &
  Pick<
    JobRecord,
    | 'executor'
    | 'executorConfig'
    | 'envSecrets'
    | 'processors'
    | 'retries'
    | 'retry'
    | 'runTimeout'
    | 'priority'
    | 'dependentJobs'
  > &
  Pick<PlacedJob, 'name' | 'savedByOperator'>;

/**
 * Settings for an attempt whose job was deleted. If it has already begun, it continues. Otherwise it fails, because
 * there is no executor.
 */
export const deletedJob: StartedJob = {
  concurrency: '',
  maxExecutions: null,
  executor: '',
  executorConfig: null,
  envSecrets: null,
  processors: null,
  retries: 0,
  retry: null,
  runTimeout: null,
  priority: null,
  dependentJobs: null,
};

/** `pool`: the pool of the job, if it has one. */
export function attemptStart(
  job: StartedJob,
  record: AttemptRecord,
  pool: Parameters<typeof isLimited>[1],
  attempts: Parameters<typeof deadlineOf>[0],
  rules: RuleSource,
): AttemptStart {
  const start: AttemptStart = {
    id: attemptIdOf(record.stamp, record.node),
    job: record.job,
    ...(record.startedAs === undefined ? {} : { startedAs: record.startedAs }),
    stamp: record.stamp,
    node: record.node,
    epoch: record.epoch,
    runStamp: record.runStamp,
    attempt: record.attempt,
    scheduledAtMs: record.scheduledAtMs,
    cause: record.cause,
    assignedAtNs: record.startedAtNs,
    executor: job.executor,
    executorConfig: withTimeLeft(job, deadlineOf(attempts, job, record) - wallMsOf(record.startedAtNs)),
    processors: job.processors,
    retries: job.retries,
    retry: retryPauses(job.retry),
    exclusive: isExclusive(job),
    stop: record.stop,
    ...(job.envSecrets === null ? {} : { envSecrets: job.envSecrets }),
    ...(isLimited(job, pool) ? { limited: true } : {}),
    ...(record.keepsSlot === true ? { keepsSlot: true } : {}),
    ...(job.priority === null ? {} : { priority: job.priority }),
    ...((job.dependentJobs?.length ?? 0) > 0 ? { hasChildren: true } : {}),
  };
  const demand = demandOfJob(withOverrides(job, record.input));
  if (demand !== undefined) Object.assign(start, { demand }, job.savedByOperator === true && { savedByOperator: true });
  const complete = record.input === undefined ? start : addInput(start, record.input);
  // This is decided together with reading the job, which the upgrade changes when it adopts the defaults.
  return isUpgradingFrom013(rules) ? complete : withCurrentDefaults(withBrokerDefaults(complete));
}

function addInput(start: AttemptStart, { params, command, env, delivery, isData }: RunInput): AttemptStart {
  const executorConfig = { ...start.executorConfig };
  if (command !== undefined) executorConfig.command = command;
  if (command !== undefined && 'interpreter' in executorConfig)
    executorConfig.interpreter = interpreterFor(command) ?? '';
  if (env !== undefined) executorConfig.env = env;
  if (env !== undefined) delete executorConfig.env_json;
  const given = Object.keys(params).length === 0 ? {} : { params };
  return Object.assign(start, { executorConfig }, given, delivery !== undefined && { delivery }, isData && { isData });
}
