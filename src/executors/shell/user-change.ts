import { spawnSync } from 'node:child_process';
import type { LaunchPlan } from '../../platform/processes/launcher.ts';
import { ATTEMPT_ID_VARIABLE, NODE_KEY_VARIABLE } from './environment.ts';
import { findInPath, nameOfProgram, wrapLaunchPlan } from './programs.ts';

/** The node finds the processes of an attempt by these variables, so the wrappers have them too. */
const marks: readonly string[] = [ATTEMPT_ID_VARIABLE, NODE_KEY_VARIABLE];

const carrierOf = (index: number): string => `CARILLON_CARRIED_${index}`;

interface Tools {
  readonly setpriv: string;
  /** Null if `env` can't expand variables, as in BusyBox and before coreutils 8.30. */
  readonly env: string | null;
}

/**
 * Starts programs as a different user with `setpriv` (util-linux). Like `initgroups`, it sets all supplementary groups
 * of this user. Node.js itself would only set a single group.
 *
 * `setpriv` and the wrappers around it have the rights of the node, so a variable such as `LD_PRELOAD` must not apply to
 * them. Arguments can't carry the job's variables past them, because every user can read those. So each one is the value
 * of a variable that means nothing, until a program with the rights of the job's user unpacks it.
 */
export class UserChange {
  readonly #searchPath: string;
  /** Undefined before the first search. Null if `setpriv` isn't installed. */
  #tools: Tools | null | undefined;

  constructor(searchPath: string) {
    this.#searchPath = searchPath;
  }

  for(plan: LaunchPlan): LaunchPlan {
    const { account } = plan;
    if (account === null) return plan;
    this.#tools ??= findTools(this.#searchPath);
    if (this.#tools === null) return plan;
    const { setpriv, env } = this.#tools;
    // `env` would take a path with `=` for a variable. Without flags, `setpriv` only executes the program.
    const named = plan.program.includes('=') ? wrapLaunchPlan(setpriv, [], plan) : plan;
    const unpacking = env === null ? unpackedByShell(plan) : unpackedByEnv(env, named);
    const flags = [`--reuid=${account.userId}`, `--regid=${account.groupId}`, '--init-groups'];
    return { ...wrapLaunchPlan(setpriv, flags, unpacking), account: null };
  }
}

function findTools(searchPath: string): Tools | null {
  const find = (name: string, args: readonly string[], expected: string): string | null => {
    const path = findInPath(name, searchPath);
    if (path === null) return null;
    const { stdout } = spawnSync(path, args, { encoding: 'utf8', env: { PROBE: 'unpacked=yes' } });
    return (stdout ?? '').includes(expected) ? path : null;
  };
  // The `setpriv` of BusyBox lacks the required options.
  const setpriv = find('setpriv', ['--version'], 'util-linux');
  return setpriv === null ? null : { setpriv, env: find('env', ['-S', `-i -- \${PROBE}`], 'unpacked=yes') };
}

function packed(variables: readonly (readonly [name: string, value: string])[]): ReadonlyMap<string, string> {
  const carriers = variables.map(([name, value], index) => [carrierOf(index), `${name}=${value}`] as const);
  return new Map([...variables.filter(([name]) => marks.includes(name)), ...carriers]);
}

function unpackedByEnv(env: string, plan: LaunchPlan): LaunchPlan {
  const variables = [...plan.environment];
  const references = variables.map((_, index) => `\${${carrierOf(index)}}`);
  const args = ['-S', `-i -- ${references.join(' ')}`, nameOfProgram(plan), ...plan.args];
  return { ...plan, program: env, argumentZero: env, args, environment: packed(variables) };
}

/** A shell would exit if it had to set a variable with another name. */
const shellVariable = /^(?!(?:BASHOPTS|BASH_VERSINFO|E?UID|OPTIND|PPID|SHELLOPTS)$)[A-Za-z_]\w*$/;

function unpackedByShell(plan: LaunchPlan): LaunchPlan {
  const variables = [...plan.environment].filter(([name]) => shellVariable.test(name));
  const steps = variables.map((_, index) => `export "$${carrierOf(index)}"; unset ${carrierOf(index)}; `);
  const args = ['-c', `${steps.join('')}exec "$@"`, 'carillon', nameOfProgram(plan), ...plan.args];
  return { ...plan, program: '/bin/sh', argumentZero: '/bin/sh', args, environment: packed(variables) };
}
