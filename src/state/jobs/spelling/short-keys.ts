import type { JsonObject } from '../../../encoding/json-object.ts';
import { shortSchedule } from '../../../schedule/foreign-schedules.ts';

/** The key with which a job in a file names its former name. It isn't stored. */
export const renamedFromKey = 'renamed_from';

/** What a key means: the keys of the API that replace it. Null if the value makes no sense for the key. */
export type Meaning = (value: unknown) => JsonObject | null;

export const setting =
  (key: string, convert: (value: unknown) => unknown = (value) => value): Meaning =>
  (value) => {
    const converted = convert(value);
    return converted === null ? null : { [key]: converted };
  };
export const config =
  (key: string, convert?: (value: unknown) => unknown): Meaning =>
  (value) => {
    const inner = setting(key, convert)(value);
    return inner === null ? null : { executor_config: inner };
  };

/** A number without a unit. */
export const inUnit =
  (unit: string) =>
  (value: unknown): unknown =>
    typeof value === 'number' || (typeof value === 'string' && /^\d+$/.test(value)) ? `${value}${unit}` : value;
export const seconds = inUnit('s');

interface ShortKey {
  /** Undefined if the key is the setting with the same name, and unknown for executors that have no such setting. */
  readonly meaning: Meaning | undefined;
  /** Describes the key in the documentation, as a phrase. */
  readonly about: string;
}

const key = (about: string, meaning?: Meaning): ShortKey => ({ meaning, about });

const nodeTag: Meaning = (name) => {
  const isName = (typeof name === 'string' && name !== '') || Number.isSafeInteger(name) || Array.isArray(name);
  return isName ? { tags: { node: name } } : null;
};

/** The keys that the guide teaches and the API doesn't have. The other settings of an executor are accepted like them. */
export const shortKeys = {
  node: key('name of the node that runs the job, a list of names, or `except NAME`; short for the tag `node`', nodeTag),
  image: key('image of a container in which the command runs; selects the executor `container`', config('image')),
  command: key(
    'a command, or a list of its words; runs in a shell if it contains operators, `$VARIABLE`, `*` or `~`',
    config('command'),
  ),
  script: key(
    'like `command`; in both, a `#!` line selects the interpreter. If the first item of a list has arguments, the items are commands that run until one fails',
    config('command'),
  ),
  shell: key('a shell or language such as `bash` or `python3`, or `false` for none; overrides the `#!` line'),
  env: key('environment variables, as a map; `$VARIABLE` and `~` are not expanded', config('env')),
  env_file: key('file on the node with further variables, in the syntax of Docker Compose'),
  cwd: key('working directory; may begin with `~`', config('cwd')),
  su: key('user who runs the command'),
  mounts: key('folders and volumes of a container, such as `/srv/data:/data:ro`'),
  url: key('URL to call; selects the executor `http`', config('url')),
  method: key('method of the request. Default: `GET`, or `POST` for signed calls', config('method')),
  headers: key('headers of the request, as a map', config('headers')),
  body: key('body of the request; a map, a list or JSON text is sent as `application/json`', config('body')),
  expectCode: key('statuses that count as success. Default: `2xx`'),
  sign: key('name of the secret with which the call is signed'),
  result_within: key('how long a signed call may report its result after the status 202'),
  redirects: key('`follow` or `off`. By default, only redirects that keep the request are followed'),
  timeout: key('time limit of each attempt, such as `90s`', config('timeout', seconds)),
  mem_limit: key('memory limit, such as `512MB`'),
  success_codes: key('exit codes that count as success. Default: `0`'),
  no_retry_codes: key('exit codes or statuses that are not retried'),
  nothing_to_do_codes: key('exit codes that mean that there was nothing to do'),
  [renamedFromKey]: key('former name of the job, so that `apply` renames it'),
} as const;

/** If a job doesn't name its executor, the first of these settings that it has shows which one is meant. */
export const executorsBySetting = [
  ['image', 'container'],
  ['url', 'http'],
  ['command', 'shell'],
] as const;

/** Rewords a message for a job whose settings stand next to its name. */
export const inShortSpelling = (message: string): string =>
  withShortSchedules(message.replace(/\bexecutor_config\.(?=\w)/g, ''));

/** Rewords a message of the API for a place that also accepts schedules with five fields. */
export function withShortSchedules(message: string): string {
  // These five fields weren't converted, so the message has to suggest six.
  if (message.includes('6 fields, found 5')) return message;
  return message
    .replace(/(?<=")(0 [^"]+)"\? The first field is for seconds/, (all, six: string) =>
      shortSchedule(six) === six ? all : `${six}"?`,
    )
    .replace('expected exactly 6 fields', 'expected 5 fields, or 6 with the second in front')
    .replace(/(?<=")0 [^"]+(?=")/g, shortSchedule);
}
