import type { FlagKind, FlagNameOf } from './flag-table.ts';

/** The URLs of chats and monitors are secrets, too. `bin/container.sh` hides them, too. */
export const secretFlags: readonly FlagNameOf<FlagKind>[] = [
  'encrypt',
  'register',
  'secrets-key',
  'oidc-client-secret',
  'mail-password',
  'pre-webhook-endpoint',
  'pre-webhook-headers',
  'webhook-endpoint',
  'webhook-headers',
  'webhook-url',
  'cronitor-endpoint',
];

const isSecretFlag = (word = ''): boolean => secretFlags.some((name) => word === `--${name}`);

/** Returns the command line without its secrets, for the process list, which all users can read. Null if it has none. */
export function withoutSecrets(words: readonly string[]): string | null {
  const shown = words.map((word, at) => {
    const [flag = ''] = word.split('=');
    if (isSecretFlag(words[at - 1])) return '***';
    return flag !== word && isSecretFlag(flag) ? `${flag}=***` : word;
  });
  return shown.some((word, at) => word !== words[at]) ? shown.join(' ') : null;
}
