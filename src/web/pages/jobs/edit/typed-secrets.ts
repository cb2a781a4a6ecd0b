import { HIDDEN, secretNames } from '../../../../state/secrets/masked-command.ts';
import { type Draft, isMap } from './draft.ts';
import type { Mistake } from './gaps.ts';

/** Placeholder for secrets in stored drafts. After a draft is restored, the user has to type the secrets again. */
const typed = '•••';

const names = secretNames.source;

/**
 * Matches a word that contains one of the names. It only matches from the start of a word, because trying each position
 * would be slow in long words.
 */
const named = `(?<![\\w-])[\\w-]*(?:${names})[\\w-]*`;

/** Patterns that find secrets in a text. Each has two groups: the text before the secret, and the secret. */
const secretsInText: readonly RegExp[] = [
  // PASSWORD=…, --token=…, ?api_key=…
  new RegExp(`(${named}=)("[^"]*"|'[^']*'|[^\\s,&"']+)`, 'gi'),
  // --password …
  new RegExp(`((?<![\\w-])--[\\w-]*(?:${names})[\\w-]* +)("[^"]*"|'[^']*'|[^\\s"'-][^\\s"']*)`, 'gi'),
  // Authorization: …, "password":"…"
  new RegExp(`(${named}\\\\?["']?\\s*:\\s*\\\\?["']?)([^"'\\n,\\\\{[]+)`, 'gi'),
  // https://user:password@…
  /(:\/\/)([^\s/@]+)(?=@)/g,
  // curl -u user:password
  /(\s(?:-u|--user)[ =]*)("[^"]*"|'[^']*'|[^\s:"']+:[^\s"']+)/g,
  // mysql -ppassword
  /(\b(?:mysql|mariadb)\w*\s(?:[^\n|;&]{0,200}\s)?-p)("[^"]*"|'[^']*'|[^\s"']+)/g,
  // The path of a webhook is a secret, too.
  /(\b(?:webhook|ping|slack):https?:\/\/[^\s/]+\/)(\S+)/g,
];

/** Whether the text is a reference such as `$PASSWORD` or `${secret.NAME}`, which doesn't contain the secret itself. */
const isReference = (text: string): boolean => text === HIDDEN || /^["']?(?:(?:Basic|Bearer|Token) )?\$/i.test(text);

const hide = (text: string, mark: string): string =>
  secretsInText.reduce(
    (before, pattern) =>
      before.replace(pattern, (all: string, start: string, secret: string) =>
        isReference(secret) ? all : `${start}${mark}`,
      ),
    text,
  );

const literal = /"(?:[^"\\]|\\.)*"/g;

/** The default value of a parameter, which may contain a secret. */
const paramDefault = /("default"\s*:\s*"|\bdefault: +"?)([^"\n]+)/g;

/** In YAML, the value of a secret key can be in the indented lines below it. */
const secretBlock = new RegExp(`^( *)(${named}["']?: *)[|>].*(?:\\n\\1 .*|\\n(?=\\n))*`, 'gim');

/** Removes the secrets from a text in YAML or JSON, which may be invalid. */
export const textWithoutSecrets = (json: string): string =>
  hide(
    json
      .replace(secretBlock, `$1$2${typed}`)
      .replace(paramDefault, `$1${typed}`)
      .replace(literal, (text) => {
        try {
          return JSON.stringify(hide(String(JSON.parse(text)), typed));
        } catch {
          return text;
        }
      }),
    typed,
  );

/**
 * Returns a copy of the draft without secrets, which can be stored in the browser. `known` is the job as stored on the
 * server.
 */
export const withoutSecrets = (draft: Draft, known: Draft): Draft =>
  Object.fromEntries(Object.entries(draft).map(([key, value]) => [key, hidden(key, value, known[key])]));

function hidden(key: string, value: unknown, known: unknown): unknown {
  // `env_secrets` only contains the names of secrets, not their values.
  if (key === 'env_secrets') return value;
  if (Array.isArray(value)) {
    const others: readonly unknown[] = Array.isArray(known) ? known : [];
    return value.map((one: unknown) => hidden(key, one, others.includes(one) ? one : undefined));
  }
  if (isMap(value)) {
    const isSecret = typeof value.name === 'string' && secretNames.test(value.name);
    const copy = withoutSecrets(value, isMap(known) ? known : {});
    return isSecret && 'default' in value ? { ...copy, default: typed } : copy;
  }
  if (typeof value !== 'string' || value === '') return value;
  const mark = value === known ? HIDDEN : typed;
  const isWhole = secretNames.test(key) && !key.endsWith('.file') && !isReference(value);
  return isWhole ? mark : hide(value, mark);
}

/** Returns an error for each setting of a restored draft whose secret has to be entered again. */
export const forgottenIn = (draft: Draft, prefix = ''): readonly Mistake[] =>
  Object.entries(draft).flatMap(([key, value]) => {
    if (isMap(value)) return forgottenIn(value, `${prefix}${key}.`);
    const isForgotten = JSON.stringify(value ?? '').includes(typed);
    const message = `Replace ${typed} with the secret. Secrets are not stored in the browser`;
    return isForgotten ? [{ path: prefix + key, message }] : [];
  });
