import { userInfo } from 'node:os';
import { type AttemptId, nodeOf } from '../../common/units.ts';
import { jobSystem } from '../../platform/processes/job-system.ts';
import { readEnvironment } from '../../state/jobs/definition/environment-config.ts';
import { printsFromPython } from '../../state/jobs/definition/script-config.ts';
import type { AttemptRequest } from '../../state/jobs/executors.ts';
import { createParamVariables } from '../../state/jobs/params.ts';
import { createParentVariables } from '../../state/runs/chains/after.ts';

/**
 * Returns the environment variables that jobs inherit from the agent. All other variables are removed, because they may
 * contain secrets. As with cron, the variables that describe the user are always set. `passed`: the values of `--job-env`.
 */
export function inheritedEnvironment(
  own: Readonly<Record<string, string | undefined>>,
  passed: readonly string[] = [],
): ReadonlyMap<string, string> {
  const inherited = new Map<string, string>();
  for (const [name, value] of Object.entries(own)) {
    if (value === undefined) continue;
    if (jobSystem.inheritedNames.test(name)) inherited.set(name, jobSystem.inheritedValue(name, value));
    else if (isPassed(name, passed)) inherited.set(name, value);
  }
  const isComplete = jobSystem.userVariables.every((name) => inherited.has(name));
  return isComplete ? inherited : new Map([...variablesOfAgentsUser(), ...inherited]);
}

/** The variables that login(1) and cron(8) set for a user. */
export const variablesOf = (name: string, home: string): readonly (readonly [name: string, value: string])[] => [
  ['HOME', home],
  ['LOGNAME', name],
  ['USER', name],
];

function variablesOfAgentsUser(): readonly (readonly [name: string, value: string])[] {
  try {
    const { username, homedir } = userInfo();
    return variablesOf(username, homedir);
  } catch {
    // This fails if the user has no entry in /etc/passwd, as in some containers.
    return [];
  }
}

/** Contains the ID of the attempt. All its processes inherit this variable, so the node can find them. */
export const ATTEMPT_ID_VARIABLE = 'CARILLON_EXECUTION_ID';

/**
 * Contains the ID of the node's data directory. It distinguishes the processes of this node from those of other nodes
 * on the same machine.
 */
export const NODE_KEY_VARIABLE = 'CARILLON_NODE_KEY';

/** Contains the path of the file in which a job can pass values to the jobs that follow it. */
export const VALUES_VARIABLE = 'CARILLON_VALUES';

/** If a webhook has started the run, contains the path of a file with its body. */
export const BODY_VARIABLE = 'CARILLON_WEBHOOK_BODY';

/** Variables that Carillon sets for each job. A job can only override `CARILLON_NODE`. */
export const jobVariables: readonly string[] = [
  'CARILLON_JOB_NAME',
  ATTEMPT_ID_VARIABLE,
  'CARILLON_NODE',
  NODE_KEY_VARIABLE,
  'CARILLON_SCHEDULED_AT',
  'CARILLON_ATTEMPT',
  'ENV_JOB_NAME',
  VALUES_VARIABLE,
];

/**
 * Creates the environment of an attempt: inherited variables, then the job's own, its parameters and secrets, and
 * finally `jobVariables`.
 */
export function jobEnvironment(
  inherited: ReadonlyMap<string, string>,
  request: AttemptRequest,
  nodeKey: string,
): ReadonlyMap<string, string> {
  const environment = new Map(inherited);
  // What Python has buffered is lost if it is killed. Without a buffer, it would write large files much more slowly.
  if (printsFromPython(request.config)) environment.set('PYTHONUNBUFFERED', '1');
  // Stored jobs may already use this name for a value of their own.
  environment.set('CARILLON_NODE', nodeOf(request.executionId as AttemptId));
  for (const [name, value] of readEnvironment(request.config)) environment.set(name, value);
  for (const [name, value] of createParamVariables(request.params ?? {})) environment.set(name, value);
  for (const [name, value] of createParentVariables(request.parents ?? [])) environment.set(name, value);
  for (const [name, value] of Object.entries(request.variables ?? {})) environment.set(name, value);
  environment.set('CARILLON_JOB_NAME', request.jobName);
  environment.set(ATTEMPT_ID_VARIABLE, request.executionId);
  if (nodeKey !== '') environment.set(NODE_KEY_VARIABLE, nodeKey);
  environment.set('CARILLON_SCHEDULED_AT', new Date(request.scheduledAtMs).toISOString());
  environment.set('CARILLON_ATTEMPT', String(request.attempt));
  if (request.run?.key !== undefined) environment.set('CARILLON_RUN_KEY', request.run.key);
  environment.set('ENV_JOB_NAME', request.jobName);
  return environment;
}

const ownVariable = /^(?:CARILLON|DKRON)_/;

/** The settings of the node contain its keys. Windows ignores the letter case of their names. */
const isPassed = (name: string, patterns: readonly string[]): boolean =>
  !ownVariable.test(name.toUpperCase()) &&
  patterns.some((pattern) => (pattern.endsWith('*') ? name.startsWith(pattern.slice(0, -1)) : name === pattern));

/**
 * Returns the environment for plugins and for clients of other services. They get all variables of the agent's process,
 * because these may contain their settings. Only Carillon's own settings are removed, because they may contain keys.
 */
export const removeAgentVariables = (environment: NodeJS.ProcessEnv): NodeJS.ProcessEnv =>
  Object.fromEntries(Object.entries(environment).filter(([name]) => !ownVariable.test(name)));
