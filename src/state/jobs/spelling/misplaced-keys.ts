import { configKeys } from '../executor-keys.ts';
import { executorsBySetting } from './short-keys.ts';

/** What takes the place of a setting in jobs with another executor. */
const replacements: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  shell: { expectCode: 'success_codes' },
  container: { expectCode: 'success_codes', env_file: 'env or env_secrets', su: 'user' },
  kubernetes: { expectCode: 'success_codes', env_file: 'env or env_secrets', mounts: 'template' },
  http: { success_codes: 'expectCode' },
};

/** Returns the key by which people recognize the jobs of an executor. */
function markOf(executor: string): string {
  const [setting = `executor: ${executor}`] = executorsBySetting.find(([, name]) => name === executor) ?? [];
  return setting === 'command' ? 'only a command' : setting;
}

/** Explains a setting that only other executors have. Null if none of them has it. */
export function describeMisplacedKey(key: string, executor: string): string | null {
  const owners = [...configKeys].flatMap(([name, keys]) => (keys.includes(key) ? name : []));
  if (owners.length === 0 || owners.includes(executor)) return null;
  const rule = `${JSON.stringify(key)} is for jobs with ${owners.map(markOf).join(', or with ')}`;
  if (!configKeys.has(executor)) return rule;
  const replacement = replacements[executor]?.[key];
  return `${rule}. With ${markOf(executor)}, ${replacement === undefined ? 'remove it' : `use ${replacement}`}`;
}
