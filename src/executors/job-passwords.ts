import { unescape as decodePercents } from 'node:querystring';
import type { StringMap } from '../common/string-map.ts';
import { isSecretName, JobSecrets, type LabelledPassword } from '../state/secrets/job-secrets.ts';
import { findPasswordsInVariable } from '../state/secrets/masked-command.ts';

/* The passwords of a job that aren't secrets of the cluster. They are masked in its output, too. */

const secrets = new JobSecrets();

export const passwordsInSettings = (executor: string, config: StringMap): readonly string[] =>
  printedForms(secrets.find(executor, config));

export function passwordsInVariables(variables: Iterable<readonly [name: string, value: string]>): readonly string[] {
  const found = [...variables].flatMap(([label, value]) =>
    findPasswordsInVariable(label, value).map(({ start, end }) => ({ label, text: value.slice(start, end) })),
  );
  return printedForms(found);
}

const printedForms = (found: readonly LabelledPassword[]): readonly string[] => [
  ...new Set(found.filter((password) => !isPlainKey(password)).flatMap(({ text }) => plainForms(text))),
];

/** As in `SORT_KEY=name`. Masking such a word would only damage the output. */
const isPlainKey = ({ label, text }: LabelledPassword): boolean =>
  /key/i.test(label) && !isSecretName(label) && /^[a-z_]{0,15}$/i.test(text);

/** Programs decode URLs, remove quotes, and leave out the user or the scheme. */
function plainForms(password: string): readonly string[] {
  const unquoted = password.replace(/^(["'])(.*)\1$/, '$2');
  const bare = unquoted.replace(/^(?:Basic|Bearer|Token) +|^[\w.-]+:(?!\/\/)/i, '');
  return [password, unquoted, bare].flatMap((form) => [form, decodePercents(form)]);
}
