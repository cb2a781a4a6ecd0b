import { unescape as decodePercents } from 'node:querystring';
import type { EnvFile } from '../../encoding/env-file.ts';
import { escapedForms } from '../../encoding/escaped-forms.ts';
import type { ExecutionResult } from '../../state/jobs/executors.ts';
import { encodeText } from '../../state/outputs/outputs.ts';
import { locatePasswords } from '../../state/outputs/printed-passwords.ts';
import { detailsOf } from '../../state/runs/attempts/execution-result.ts';
import { secretLimits } from '../../state/secrets/limits.ts';
import { findPasswordsInVariable } from '../../state/secrets/masked-command.ts';

const limits = {
  /** Maximum number of lines that a warning names, because each attempt stores it. */
  namedLines: 10,
} as const;

/** Adds what only the node knows about a job's `env_file`: its doubtful lines, and its passwords in the output. */
export function withEnvFileDetails(result: ExecutionResult, file: EnvFile): ExecutionResult {
  if (file.variables.size === 0) return result;
  const passwords = result.output.length === 0 ? [] : passwordsOf(file);
  const printedPasswords = locatePasswords(result.output, passwords);
  return { ...result, ...detailsOf({ warning: warningOf(file), printedPasswords }) };
}

/** Unlike Compose, this doesn't name the variable, because its name is often the rest of a password. */
function warningOf({ linesWithUnsetVariables: lines }: EnvFile): string | undefined {
  if (lines.length === 0) return undefined;
  const more = lines.length > limits.namedLines ? ` and ${lines.length - limits.namedLines} more` : '';
  const place = `${lines.length === 1 ? 'line' : 'lines'} ${lines.slice(0, limits.namedLines).join(', ')}${more}`;
  return `env_file, ${place}: the variable after $ isn't set, so it was left out. For a literal $, put the value in single quotes`;
}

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
