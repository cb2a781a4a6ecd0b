import type { StringMap } from '../../common/string-map.ts';
import { crontabKey } from '../crontabs/crontab-key.ts';
import type { ConfigKey } from '../jobs/executor-keys.ts';
import { executorKeys } from '../jobs/executor-keys.ts';
import { findPasswords, findPasswordsInVariable, HIDDEN, type PasswordPlace, secretNames } from './masked-command.ts';
import { type ListEntry, restoreMasks, type StoredEntry } from './masked-lists.ts';

interface HasRecipients {
  readonly to: readonly string[];
}

/**
 * The config keys of one executor or processor that contain secrets. Each is mapped to the name of the function in
 * `finders` that finds the secrets in its value.
 */
type Row = Readonly<Record<string, Finder>>;

const nothing: Row = {};

function rowOf(keys: ReadonlyMap<string, ConfigKey>): Row {
  const secrets = [...keys].flatMap(([name, { secret }]) => (secret === undefined ? [] : [[name, secret] as const]));
  return secrets.length === 0 ? nothing : Object.fromEntries(secrets);
}

/** The config keys with secrets of all built-in executors and processors. */
export const secretKeys: Readonly<Record<'executors' | 'processors', Readonly<Record<string, Row>>>> = {
  executors: Object.fromEntries([...executorKeys].map(([name, keys]) => [name, rowOf(keys)])),
  processors: {
    elasticsearch: { url: 'addresses' },
    email: nothing,
    files: nothing,
    fluent: nothing,
    log: nothing,
    s3: nothing,
    slack: nothing,
    syslog: nothing,
    webhook: { url: 'webhooks', headers: 'headers' },
  },
};

/** The keys that describe a program, whatever its executor is. Whoever may change the job can read them. */
const programRow: Row = { command: 'commands', entrypoint: 'commands', env: 'variables', env_json: 'jsonVariables' };

/** Before the import, only root and the user of the crontab could read these, so only admins can now. */
const crontabRow: Row = { ...programRow, env_json: 'whole', payload: 'whole' };

const isFromCrontab = (job: WithSecrets | undefined): boolean =>
  job?.executor === 'shell' && job.metadata?.[crontabKey] !== undefined;

/** For each plugin, the config keys that the configuration declares as secret. */
export interface DeclaredSecrets {
  readonly executors: Readonly<Record<string, readonly string[]>>;
  readonly processors: Readonly<Record<string, readonly string[]>>;
}

const noneDeclared: DeclaredSecrets = { executors: {}, processors: {} };

/** The fields of a job that may contain secrets. */
export interface WithSecrets {
  readonly executor: string;
  readonly executorConfig: StringMap | null;
  readonly processors: Readonly<Record<string, StringMap | null>> | null;
  readonly notify: HasRecipients | null;
  readonly metadata?: StringMap | null;
}

export type SecretRestoreResult<Job> =
  | { readonly ok: true; readonly job: Job }
  /** `key`: path of the affected key, such as `executor_config.password`. */
  | { readonly ok: false; readonly key: string };

/** Replaces secrets with `***` when a job is displayed, and restores them when a client sends the job back. */
export class JobSecrets {
  readonly #declared: DeclaredSecrets;

  constructor(declared = noneDeclared) {
    this.#declared = declared;
  }

  /** Hides all secrets of a job. */
  hide<Job extends WithSecrets>(job: Job): Job {
    return this.#hide(job, programRow);
  }

  /** For people and programs that may change the job, such as Terraform, which must read back what it has sent. */
  hideFromEditor<Job extends WithSecrets>(job: Job): Job {
    return this.#hide(job, nothing);
  }

  #hide<Job extends WithSecrets>(job: Job, ofProgram: Row): Job {
    const ofExecutor = this.hideConfig('executors', job.executor, job.executorConfig);
    const executorConfig = hideRow(ofExecutor, isFromCrontab(job) ? crontabRow : ofProgram);
    const processors = mapValues(job.processors, (config, name) => this.hideConfig('processors', name, config));
    const notify = hideRecipients(job.notify);
    const isSame = executorConfig === job.executorConfig && processors === job.processors && notify === job.notify;
    return isSame ? job : { ...job, executorConfig, processors, notify };
  }

  hideConfig(kind: keyof DeclaredSecrets, name: string, config: StringMap | null): StringMap | null {
    // Avoids copying configs without secrets, since lists may contain many jobs.
    if (ownValue(secretKeys[kind], name) === nothing && !Object.hasOwn(this.#declared[kind], name)) return config;
    return mapValues(config, (value, key) => {
      const finder = this.#finder(kind, name, key, value);
      return finder === null ? value : hidden(value, finder);
    });
  }

  /** Replaces each `***` in `job` with the secret from the stored job. */
  keep<Job extends WithSecrets>(job: Job, stored: WithSecrets | undefined): SecretRestoreResult<Job> {
    const missing: string[] = [];
    // Clients may send the job back without its metadata.
    const hasCrontabRow = isFromCrontab(job) || (job.executor === 'shell' && isFromCrontab(stored));
    const ofProgram = hasCrontabRow ? crontabRow : programRow;
    const keepConfig = (
      kind: keyof DeclaredSecrets,
      name: string,
      config: StringMap | null,
      known: StringMap | null | undefined,
      path: string,
    ): StringMap | null =>
      mapValues(config, (value, key) => {
        if (!value.includes(HIDDEN)) return value;
        const finder =
          this.#finder(kind, name, key, value) ?? ownValue(kind === 'executors' ? ofProgram : nothing, key);
        if (finder === undefined) return value;
        const kept = revealed(value, hasOtherHost(config, known) ? undefined : ownValue(known, key), finder);
        if (kept === null) missing.push(`${path}.${key}`);
        return kept ?? value;
      });
    const known = stored?.executor === job.executor ? stored.executorConfig : null;
    const executorConfig = keepConfig('executors', job.executor, job.executorConfig, known, 'executor_config');
    const processors = mapValues(job.processors, (config, name) =>
      keepConfig('processors', name, config, ownValue(stored?.processors, name), `processors.${name}`),
    );
    const notify = job.notify && keepRecipients(job.notify, stored?.notify ?? null);
    if (notify === null && job.notify !== null) missing.push('notify.to');
    const [key] = missing;
    if (key !== undefined) return { ok: false, key };
    const isSame = executorConfig === job.executorConfig && processors === job.processors && notify === job.notify;
    return { ok: true, job: isSame ? job : { ...job, executorConfig, processors, notify } };
  }

  /**
   * Like `keep`, for a new job that was copied from `original`. The passwords of a crontab line aren't restored, because
   * they are only hidden in the job that belongs to this line.
   */
  keepInCopy<Job extends WithSecrets>(job: Job, original: WithSecrets): SecretRestoreResult<Job> {
    return this.keep(job, isFromCrontab(original) ? { ...original, executorConfig: null, metadata: null } : original);
  }

  /** Returns the secrets in the settings of a job's executor, each with the name or option that it follows. */
  find(executor: string, config: StringMap): readonly LabelledPassword[] {
    return Object.entries(config).flatMap(([key, value]) => {
      const finder = this.#finder('executors', executor, key, value) ?? ownValue(programRow, key);
      const spans = finder === undefined ? [] : finders[finder](value);
      return spans.map(({ label, start, end }) => ({ label, text: value.slice(start, end) }));
    });
  }

  /**
   * Returns the name of the function in `finders` that finds the secrets in this value. Null if the value contains
   * none.
   */
  #finder(kind: keyof DeclaredSecrets, name: string, key: string, value: string): Finder | null {
    if (ownValue(this.#declared[kind], name)?.includes(key) === true) return 'whole';
    const row = ownValue(secretKeys[kind], name);
    if (row !== undefined) return ownValue(row, key) ?? null;
    // For plugin keys that aren't declared, the name determines whether they are secret.
    if (key.endsWith('.file')) return null;
    if (key === 'headers') return 'headers';
    if (isSecretName(key)) return 'whole';
    return /^[a-z][\w+.-]*:\/\//i.test(value) ? 'addresses' : null;
  }
}

export interface LabelledPassword {
  readonly label: string;
  readonly text: string;
}

function hideRow(config: StringMap | null, row: Row): StringMap | null {
  if (row === nothing) return config;
  return mapValues(config, (value, key) => {
    const finder = ownValue(row, key);
    return finder === undefined ? value : hidden(value, finder);
  });
}

/** Hides the passwords in `command`, `env` and similar settings. */
export const hideProgramPasswords = (config: StringMap): StringMap => hideRow(config, programRow) ?? config;

const addressKeys = ['url', 'proxy', 'brokerAddress'];

/** Returns the hosts in a list of URLs or addresses, without their users and ports. */
const hostsIn = (addresses: string): readonly string[] =>
  hidden(addresses, 'addresses')
    .replace(/[?#].*/s, '')
    .split(',')
    .map((address) => /^(?:[^/]*\/\/)?(?:[^/]*@)?(\[.*?\]|[^/:]*)/.exec(address.trim())?.[1]?.toLowerCase() ?? '');

/** Whoever can't read a password must not send it to a host of their choice. */
function hasOtherHost(config: StringMap | null, known: StringMap | null | undefined): boolean {
  return addressKeys.some((key) => {
    const sent = ownValue(config, key) ?? '';
    const stored = ownValue(known, key) ?? '';
    if (sent === '' || sent === HIDDEN || sent === stored) return false;
    const before = hostsIn(stored);
    // An address that can only be hidden as a whole shows no host.
    return hostsIn(sent).some((host) => host === HIDDEN || !before.includes(host));
  });
}

/** Returns the paths of the secrets in those settings of an edited job that name another host than before. */
export function findMovedSecrets(edited: WithSecrets, stored: WithSecrets): readonly (readonly string[])[] {
  const secrets = new JobSecrets();
  const movedKeys = (kind: keyof DeclaredSecrets, name: string, config: StringMap | null, known?: StringMap | null) => {
    const shown = hasOtherHost(config, known) ? secrets.hideConfig(kind, name, config) : null;
    return Object.keys(shown ?? {}).filter((key) => shown?.[key] !== config?.[key]);
  };
  const ofExecutor = movedKeys('executors', edited.executor, edited.executorConfig, stored.executorConfig);
  const ofProcessors = Object.entries(edited.processors ?? {}).flatMap(([name, config]) =>
    movedKeys('processors', name, config, ownValue(stored.processors, name)).map((key) => ['processors', name, key]),
  );
  return [...ofExecutor.map((key) => ['executor_config', key]), ...ofProcessors];
}

export const describeLostSecret = (key: string): string =>
  `${key} contains the placeholder "${HIDDEN}" for a hidden secret, but no stored job has that secret for this host, or several stored ones look the same. Enter the value itself, or export the job with GET /v1/jobs?secrets=shown`;

const ownValue = <Value>(table: Readonly<Record<string, Value>> | null | undefined, name: string): Value | undefined =>
  table && Object.hasOwn(table, name) ? table[name] : undefined;

type Table<Value> = Readonly<Record<string, Value>>;

/** Applies `change` to each value. Returns the same object if nothing changes, since most jobs have no secrets. */
function mapValues<Value>(table: Table<Value> | null, change: (value: Value, key: string) => Value): typeof table {
  let copy: Record<string, Value> | null = null;
  if (table === null) return table;
  for (const key of Object.keys(table)) {
    const value = table[key] as Value;
    const changed = change(value, key);
    if (changed === value) continue;
    copy ??= Object.assign<Record<string, Value>, typeof table>(Object.create(null), table);
    copy[key] = changed;
  }
  return copy ?? table;
}

const isWebhook = (recipient: string): boolean => /^(?:[a-z_]+:)?(?:webhook|ping|slack):https?:/.test(recipient);

/** Returns an entry of `notify.to` without the secret part of its URL. */
export const hideRecipient = (recipient: string): string =>
  isWebhook(recipient) ? hidden(recipient, 'webhooks') : recipient;

export const isHiddenRecipient = (recipient: string): boolean => isWebhook(recipient) && recipient.includes(HIDDEN);

function hideRecipients<Policy extends HasRecipients>(notify: Policy | null): Policy | null {
  return notify?.to.some(isWebhook) === true ? { ...notify, to: notify.to.map(hideRecipient) } : notify;
}

/**
 * Replaces each recipient that contains `***` with the stored recipient that was displayed in this form. Null if there
 * is no such recipient, or if it is unclear which one is meant.
 */
function keepRecipients<Policy extends HasRecipients>(notify: Policy, stored: HasRecipients | null): Policy | null {
  if (!notify.to.some(isHiddenRecipient)) return notify;
  const entryOf = (value: string): StoredEntry => ({ label: hideRecipient(value), value });
  const sent = notify.to.map((one) => (isHiddenRecipient(one) ? { label: one, value: null } : entryOf(one)));
  const to = restoreMasks(sent, (stored?.to ?? []).map(entryOf));
  return to === null ? null : { ...notify, to };
}

/** The position of a secret within a value. `label` identifies the same secret in another version of the value. */
type Span = PasswordPlace & ListEntry;

export const isSecretName = (name: string): boolean => secretNames.test(name);

const whole = (value: string): readonly Span[] =>
  value === '' ? [] : [{ start: 0, end: value.length, label: 'value' }];

/**
 * Matches the user and password before the `@` of a URL. The second alternative finds passwords that contain a slash,
 * which isn't valid in a URL. Its length is limited to keep the search fast.
 */
const user = /(^|\/\/)([^\s/?#]*|[^\s/?#:@[]*:(?!\d*(?:[/?#,]|$))[^\s@]{1,200})@/g;
const parameter = /([?&]([^=&#\s]+)=)([^&#\s]*)/g;

/** Finds secrets in one or more URLs: user names, passwords, and parameters with secret names. */
function inAddresses(value: string): readonly Span[] {
  // Called for each header of each response, so it must be fast for values that can't be a URL with a secret.
  if (!/[@?&]/.test(value)) return [];
  const users = [...value.matchAll(user)].map(({ index, 0: all, 1: before = '', 2: text = '' }) => {
    const rest = value.slice(index + all.length, index + all.length + 300);
    return { ...spanAt(index + before.length, text, 'user'), place: /^[^\s/?#,]*/.exec(rest)?.[0] };
  });
  const parameters = [...value.matchAll(parameter)]
    .filter(({ 2: name = '' }) => isSecretName(name) || name === 'key' || name === 'sig')
    .map(({ index, 1: before = '', 2: name = '', 3: text = '' }) => spanAt(index + before.length, text, `?${name}`));
  return inOrder(users, parameters);
}

const path = /(\/\/[^\s/]+\/)(\S+)/g;

/**
 * Finds the paths of webhook URLs. Anyone who knows the path can use the webhook, so only the server name is displayed.
 */
function inWebhooks(value: string): readonly Span[] {
  const paths = [...value.matchAll(path)].map(({ index, 1: server = '', 2: text = '' }) =>
    spanAt(index + server.length, text, server.replace(/^.*@/, '//')),
  );
  return inOrder(paths, inAddresses(value));
}

/**
 * Merges two lists of positions of secrets, in order. Positions in `more` that start within a secret of `first` are
 * left out.
 */
function inOrder(first: readonly Span[], more: readonly Span[]): readonly Span[] {
  const others = more.filter(({ start }) => first.every((span) => start < span.start || start >= span.end));
  return [...first, ...others].sort((a, b) => a.start - b.start);
}

const literal = /"(?:[^"\\]|\\.)*"/g;

/** Finds the values of secret headers in a JSON array of `"Name: value"` strings. */
function inHeaders(value: string): readonly Span[] {
  if (!isJsonArray(value)) return whole(value);
  return [...value.matchAll(literal)].flatMap(({ index, 0: text }) => {
    const [head = '', name = ''] = /^"([^:]*):\s*/.exec(text) ?? [];
    if (head === '' || !isSecretName(name)) return [];
    return [spanAt(index + head.length, text.slice(head.length, -1), name.trim().toLowerCase())];
  });
}

function isJsonArray(text: string): boolean {
  try {
    return Array.isArray(JSON.parse(text));
  } catch {
    return false;
  }
}

const spanAt = (start: number, text: string, label: string): Span => ({ start, end: start + text.length, label });

/** Labels a password with the option or the name before it, such as `-p` or `token=`. */
const labelled = (value: string, places: readonly PasswordPlace[]): readonly Span[] =>
  places.map(({ start, end }, at) => {
    const before = value.slice(Math.max(start - 80, places[at - 1]?.end ?? 0), start);
    return { start, end, label: /[\w-]*\W*$/.exec(before)?.[0] ?? '', place: before.replace(/^.*[\n;|&]/s, '').trim() };
  });

const inCommand = (value: string): readonly Span[] => labelled(value, findPasswords(value));

/** Finds the passwords in a list such as `HOME=/root,PGPASSWORD=…`. */
const inVariables = (value: string): readonly Span[] =>
  [...value.matchAll(/(?<![^,])([^,=]+)=([^,]*(?:,+[^,=]+(?![^,]))*)/g)].flatMap(
    ({ index, 1: name = '', 2: text = '' }) => {
      const offset = index + name.length + 1;
      return findPasswordsInVariable(name, text).map(({ start, end }) => ({
        start: offset + start,
        end: offset + end,
        label: name,
      }));
    },
  );

const jsonMember = /"((?:[^"\\]|\\.)*)"(\s*:\s*")((?:[^"\\]|\\.)*)"/g;

/** Finds the passwords in `env_json`. A value with escapes is hidden as a whole, so that the JSON stays valid. */
const inJsonVariables = (value: string): readonly Span[] =>
  [...value.matchAll(jsonMember)].flatMap(({ index, 1: name = '', 2: colon = '', 3: text = '' }) => {
    const offset = index + `"${name}"${colon}`.length;
    const places = findPasswordsInVariable(name, text);
    if (text === HIDDEN || (places.length > 0 && text.includes('\\'))) return [spanAt(offset, text, name)];
    return places.map(({ start, end }) => spanAt(offset + start, text.slice(start, end), name));
  });

/**
 * Returns the marks in an edited command that follow the same option as a stored password. If the program was replaced,
 * for example by a script, their positions no longer look like those of passwords.
 */
function movedMarks(command: string, known: readonly Span[]): readonly Span[] {
  const marks = [...command.matchAll(/\*\*\*/g)].map(({ index }) => ({ start: index, end: index + HIDDEN.length }));
  return labelled(command, marks).filter((mark) => known.some(({ label }) => label === mark.label));
}

const finders = {
  whole,
  addresses: inAddresses,
  webhooks: inWebhooks,
  headers: inHeaders,
  commands: inCommand,
  variables: inVariables,
  jsonVariables: inJsonVariables,
} as const;
type Finder = keyof typeof finders;

/** Whether the text only refers to a stored secret, as in `${secret.NAME}`. Such a text doesn't need to be hidden. */
const isPlaceholder = (text: string): boolean => /^(?:(?:Basic|Bearer|Token) )?\$\{secret\.[\w-]+\}$/i.test(text);

/**
 * Replaces the secrets in a value with `***`. If `revealed` couldn't restore the secrets from this text, replaces the
 * whole value with `***`.
 */
export function hidden(value: string, finder: Finder): string {
  const spans = finders[finder](value);
  if (spans.length === 0) return value;
  const text = replaced(value, spans, ({ start, end }) => {
    const found = value.slice(start, end);
    return isPlaceholder(found) ? found : HIDDEN;
  });
  return revealed(text, value, finder) === value ? text : HIDDEN;
}

/** Replaces each `***` in `value` with the secret from `stored`. Null if one of them isn't stored. */
function revealed(value: string, stored: string | undefined, finder: Finder): string | null {
  if (value === HIDDEN) return stored ?? null;
  const known = stored === undefined ? [] : finders[finder](stored);
  const spans = inOrder(finders[finder](value), finder === 'commands' ? movedMarks(value, known) : []);
  const isMark = ({ start, end }: Span): boolean => value.slice(start, end) === HIDDEN;
  if (!spans.some(isMark)) return value;
  const secrets = restoreMasks(
    spans.map((span) => ({ ...span, value: isMark(span) ? null : value.slice(span.start, span.end) })),
    known.map((span) => ({ ...span, value: (stored ?? '').slice(span.start, span.end) })),
  );
  return secrets === null ? null : replaced(value, spans, (_, at) => secrets[at] ?? '');
}

function replaced(value: string, spans: readonly Span[], replacement: (span: Span, at: number) => string): string {
  let from = 0;
  let text = '';
  for (const [at, span] of spans.entries()) {
    text += value.slice(from, span.start) + replacement(span, at);
    from = span.end;
  }
  return text + value.slice(from);
}
