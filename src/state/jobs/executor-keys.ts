import type { ExecutorName } from './executors.ts';

/** What a value in `executor_config` means. It decides how the value is checked, and whether it can be a list or a map. */
export type ValueType =
  | 'command'
  | 'variables'
  | 'mounts'
  | 'headers'
  | 'json'
  | 'jsonMap'
  | 'statuses'
  | 'exitCodes'
  | 'duration'
  | 'seconds'
  | 'size'
  /** A boolean, as Go parses it. */
  | 'flag'
  /** Only the text `true` turns it on. */
  | 'exactFlag'
  /** Any text turns it on. */
  | 'presence';

/** A key of `executor_config`. Checks, warnings, short forms, the schema of job files and hidden secrets follow from it. */
export interface ConfigKey {
  /** Undefined for any text. */
  readonly type?: ValueType;
  /** Without this key, every run fails. */
  readonly isRequired?: true;
  /** Which part of the value is a secret that the API hides. */
  readonly secret?: 'whole' | 'addresses' | 'headers';
  /** Placeholders aren't replaced in the value, because they could inject further commands, mounts or variables. */
  readonly isLiteral?: true;
  /** Shown in error messages. */
  readonly example?: string;
  /** For a time limit in seconds, the one that applies if the job sets none. */
  readonly defaultSeconds?: number;
}

const text = {} as const;
const required = { isRequired: true } as const;
const password = { secret: 'whole' } as const;
const url = { ...required, secret: 'addresses' } as const;
const headers = { type: 'headers', secret: 'headers', example: '["Accept: text/plain"]' } as const;
const body = { type: 'json' } as const;
const expectCode = { type: 'statuses', example: '200,204' } as const;
const exitCodes = { type: 'exitCodes', example: '0,3' } as const;
const seconds = { type: 'seconds', defaultSeconds: 30 } as const;
const debug = { type: 'presence' } as const;

/** Keys that describe a program. They have this meaning for plugins too. */
const program = {
  // A command isn't hidden as a secret, because users and Dkron's clients need to read it.
  command: { type: 'command', isLiteral: true, example: 'df -h' },
  entrypoint: { type: 'command', isLiteral: true },
  env: { type: 'variables', isLiteral: true, example: 'LEVEL=1,MODE=full' },
  mounts: { type: 'mounts', isLiteral: true, example: '/srv/data:/data:ro' },
} as const;
const { command, entrypoint, env, mounts } = program;
const interpreter = { isLiteral: true } as const;
const environment = { env, env_json: { type: 'jsonMap', isLiteral: true } } as const;
const programLimits = { timeout: { type: 'duration' }, mem_limit: { type: 'size' } } as const;
const programResults = { success_codes: exitCodes, no_retry_codes: exitCodes, nothing_to_do_codes: exitCodes } as const;
const ofClients = { timeout: seconds, debug } as const;

const declared: Readonly<Record<ExecutorName, Readonly<Record<string, ConfigKey>>>> = {
  shell: {
    command: { ...command, ...required },
    shell: text,
    interpreter,
    ...environment,
    env_file: { isLiteral: true, example: '.env' },
    cwd: text,
    payload: text,
    ...programLimits,
    ...programResults,
    su: text,
  },
  container: {
    image: required,
    command,
    shell: text,
    interpreter,
    entrypoint,
    ...environment,
    cwd: text,
    user: text,
    mounts,
    network: text,
    ...programLimits,
    cpus: text,
    ...programResults,
    pull: text,
    registry_user: text,
    registry_password: password,
  },
  kubernetes: {
    image: text,
    command,
    shell: text,
    interpreter,
    template: { isLiteral: true },
    ...environment,
    namespace: text,
    cluster: text,
    ...programLimits,
    cpus: text,
    ...programResults,
  },
  http: {
    url,
    method: required,
    headers,
    body,
    timeout: seconds,
    expectCode,
    expectBody: text,
    redirects: { isLiteral: true },
    no_retry_codes: { type: 'statuses' },
    debug,
    tlsNoVerifyPeer: { type: 'flag' },
    tlsRootCAsFile: text,
    tlsCertificateFile: text,
    tlsCertificateKeyFile: text,
    sign: { isLiteral: true, example: 'shop-key' },
    result_within: { type: 'duration', isLiteral: true, example: '2h' },
    proxy: { secret: 'addresses', example: 'http://proxy.example.com:3128' },
  },
  kafka: {
    brokerAddress: required,
    topic: required,
    key: text,
    message: text,
    partitioner: { example: 'java' },
    tlsEnable: { type: 'exactFlag' },
    tlsInsecureSkipVerify: { type: 'exactFlag' },
    saslUsername: text,
    saslPassword: password,
    saslMechanism: text,
    ...ofClients,
  },
  nats: { url, subject: required, message: text, userName: text, password, ...ofClients },
  rabbitmq: {
    url,
    exchange: text,
    'queue.name': required,
    'queue.create': text,
    'queue.durable': text,
    'queue.auto_delete': text,
    'queue.exclusive': text,
    'message.body': text,
    'message.base64Body': text,
    'message.content_type': text,
    'message.delivery_mode': text,
    'message.messageId': text,
    ...ofClients,
  },
  grpc: { url, body, headers, expectCode, ...ofClients },
  gcppubsub: {
    project: required,
    topic: required,
    data: text,
    attributes: { type: 'jsonMap', example: '{"team": "web"}' },
    ...ofClients,
    timeout: { ...seconds, defaultSeconds: 15 },
  },
};

type Keys = ReadonlyMap<string, ConfigKey>;

/** The keys of each built-in executor. */
export const executorKeys: ReadonlyMap<string, Keys> = new Map(
  Object.entries(declared).map(([executor, keys]) => [executor, new Map(Object.entries(keys))]),
);

/** The first declaration of each key, for code that doesn't know the executor. */
export const keysByName: Keys = new Map([...executorKeys.values()].flatMap((keys) => [...keys]).reverse());

const programKeys: Keys = new Map(Object.entries(program));

export const isLiteralKey = (executor: string, key: string): boolean =>
  (executorKeys.get(executor)?.get(key) ?? programKeys.get(key))?.isLiteral === true;

const namesWhere = (isWanted: (key: ConfigKey) => boolean): ReadonlyMap<string, readonly string[]> =>
  new Map(
    [...executorKeys].map(([executor, keys]) => [
      executor,
      [...keys].flatMap(([name, key]) => (isWanted(key) ? name : [])),
    ]),
  );

/** The names of the keys that each executor accepts, and of those that it requires. */
export const configKeys = namesWhere(() => true);
export const neededKeys = namesWhere(({ isRequired }) => isRequired === true);

/** Whether the `timeout` of this executor is a number of seconds, instead of a duration such as `90s`. */
export const hasTimeoutInSeconds = (executor: string): boolean =>
  executorKeys.get(executor)?.get('timeout')?.type === 'seconds';

/**
 * The key in `executor_config` that says how placeholders are replaced. Every release stores such keys, and sends them
 * to the node that runs the job.
 */
export const placeholderModeKey = 'placeholders';

/** Whether `${…}` in the settings of an executor is just text, because other people have written it. */
export const hasPlaceholdersOff = (config: Readonly<Record<string, string>> | null | undefined): boolean =>
  config?.[placeholderModeKey] === 'off';
