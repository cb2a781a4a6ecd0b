import type { StringMap } from '../../../common/string-map.ts';
import { executorKeys } from '../executor-keys.ts';
import { redirectModeOf } from './http-config.ts';
import { interpreterOf } from './script-config.ts';
import { isInHome, isLanguageName } from './shell-config.ts';

/** Returns the keys of `executor_config` that agents before release 0.9 ignore or misread. Empty if any agent will do. */
export function keysForRelease09(executor: string, config: StringMap | null): readonly string[] {
  if (config === null) return [];
  const needs = {
    interpreter: interpreterOf(config) !== null,
    shell: isLanguageName(config.shell ?? ''),
    env_json: (config.env_json ?? '') !== '',
    cwd: executor === 'shell' && isInHome(config.cwd ?? ''),
    redirects: redirectModeOf(config) !== 'follow',
  };
  const known = executorKeys.get(executor);
  return Object.entries(needs).flatMap(([key, isNeeded]) => (isNeeded && known?.has(key) === true ? [key] : []));
}
