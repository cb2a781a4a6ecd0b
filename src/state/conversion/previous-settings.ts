import { defaultShell, shellWithPipefail } from '../../common/shells.ts';
import type { StringMap } from '../../common/string-map.ts';
import { readEnvironment, splitEnvironment, writeEnvironment } from '../jobs/definition/environment-config.ts';
import { defaultExpectCode } from '../jobs/definition/http-config.ts';
import { interpreterOf } from '../jobs/definition/script-config.ts';
import { withoutPipefail } from '../jobs/definition/script-failures.ts';
import type { JobDefinition } from '../jobs/records.ts';
import type { AttemptStart } from '../machine/changes.ts';
import { runsProgram, withFormerMeaning } from './former-commands.ts';

/*
 * Upgrading from 0.13: its agents still get attempts, and its servers still send them. So a start message has settings
 * that are safe for such an agent, and `jobSettings` undoes that for all others.
 */

type Configured = Pick<JobDefinition, 'executor' | 'executorConfig'>;

/** An agent of 0.13 has no fallback for a missing bash or `pipefail`, and may run on Windows. */
const shellFor013 = (shell: string): string =>
  shell === defaultShell || shell === shellWithPipefail ? 'true' : optionsFor013(shell);

const optionsFor013 = (line: string): string => (/\b(?:a|da)?sh /.test(line) ? withoutPipefail(line) : line);

/** Returns the settings that release 0.13 needs in order to come closest to what the job means. Empty ones are removed. */
function changesFor013(job: Configured): StringMap {
  const config = job.executorConfig ?? {};
  if (job.executor === 'http') return config.expectCode ? {} : { expectCode: defaultExpectCode };
  if (!runsProgram(job)) return {};
  const hasCommas = splitEnvironment(config.env ?? '').some(([, value]) => value.includes(','));
  return {
    shell: shellFor013(config.shell ?? ''),
    interpreter: optionsFor013(interpreterOf(config) ?? config.interpreter ?? ''),
    ...(hasCommas && { env: '', env_json: '', ...writeEnvironment(readEnvironment(config)) }),
  };
}

function withChanges(config: StringMap | null, changes: StringMap): StringMap | null {
  const changed = Object.entries(changes).filter(([key, value]) => value !== (config?.[key] ?? ''));
  if (changed.length === 0) return config;
  const result = { ...config };
  for (const [key, value] of changed) {
    if (value === '') delete result[key];
    else result[key] = value;
  }
  return result;
}

export const settingsFor013 = (job: Configured): StringMap | null =>
  withChanges(job.executorConfig, changesFor013(job));

/** Marks a start with the defaults of 0.14. */
export function withCurrentDefaults(start: AttemptStart): AttemptStart {
  const changes = changesFor013(start);
  const own = Object.keys(changes)
    .map((key) => [key, start.executorConfig?.[key] ?? ''] as const)
    .filter(([key, value]) => value !== changes[key]);
  const executorConfig = withChanges(start.executorConfig, changes);
  return Object.assign(start, { executorConfig, jobSettings: Object.fromEntries(own) });
}

/** Returns the settings with which a node of this release runs an attempt. */
export const settingsOfStart = (start: AttemptStart): StringMap | null =>
  start.jobSettings === undefined ? withFormerMeaning(start) : withChanges(start.executorConfig, start.jobSettings);
