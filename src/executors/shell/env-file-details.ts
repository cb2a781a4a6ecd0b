import { unescape as decodePercents } from 'node:querystring';
import type { EnvFile } from '../../encoding/env-file.ts';
import { escapedForms } from '../../encoding/escaped-forms.ts';
import type { ExecutionResult } from '../../state/jobs/executors.ts';
import { encodeText } from '../../state/outputs/outputs.ts';
import { locatePasswords } from '../../state/outputs/printed-passwords.ts';
import { detailsOf } from '../../state/runs/attempts/execution-result.ts';
import { secretLimits } from '../../state/secrets/limits.ts';
import { findPasswordsInVariable } from '../../state/secrets/masked-command.ts';

/** Unlike Compose, this doesn't name the variable, because its name is often the rest of a password. */
export const unsetVariableText = `the variable after $ isn't set. For a literal $, put the value in single quotes. For an optional variable, write \${NAME}`;

/** Adds what only the node knows about a job's `env_file`: its doubtful lines, and its passwords in the output. */
export function withEnvFileDetails(result: ExecutionResult, file: EnvFile): ExecutionResult {
  if (file.variables.size === 0) return result;
  const passwords = result.output.length === 0 ? [] : passwordsOf(file);
  const printedPasswords = locatePasswords(result.output, passwords);
  return { ...result, ...detailsOf({ warning: warningOf(file), printedPasswords }) };
}

/** Upgrading from 0.13: with its defaults, the job runs without the variable. */
const warningOf = ({ linesWithUnsetVariables: [line] }: EnvFile): string | undefined =>
  line === undefined ? undefined : `env_file, line ${line}: ${unsetVariableText}`;

/** Values of settings such as `AUTH_ENABLED=true` and `REDIS_PASSWORD=null`, which are common words in errors. */
const keywords = /^(?:true|false|null|none)$/i;

function passwordsOf({ variables }: EnvFile): readonly Uint8Array[] {
  const passwords = [...variables].flatMap(([name, value]) =>
    findPasswordsInVariable(name, value).map(({ start, end }) => value.slice(start, end)),
  );
  const forms = passwords
    .flatMap(plainForms)
    .filter((form) => form.length >= secretLimits.minSecretCharacters && !keywords.test(form));
  const escaped = [...new Set(forms)].flatMap(escapedForms);
  return [...new Set(escaped)].map(encodeText);
}

/** Programs decode the password of a URL, remove the quotes from that of an option, and print single lines of a key. */
const plainForms = (password: string): readonly string[] => [
  password,
  decodePercents(password),
  password.replace(/^(["'])(.*)\1$/, '$2'),
  ...password.split('\n').map((line) => line.trim()),
];
