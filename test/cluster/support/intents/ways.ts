import { userInfo } from 'node:os';
import { stringify } from 'yaml';
import type { JsonObject } from '../../../../src/encoding/json-object.ts';
import { readValue, withScript } from '../../../../src/state/jobs/spelling/edit-job.ts';
import { actions } from '../../../../src/web/pages/jobs/edit/actions.ts';
import { bodyOf, type Draft, withValue } from '../../../../src/web/pages/jobs/edit/draft.ts';
import { newJob } from '../../../../src/web/pages/jobs/edit/new-job.ts';
import { cli, noTerminal } from '../../../support/cli/cli.ts';
import { imported } from '../../../support/cli/imports.ts';
import type { NodeProcess } from '../../../support/processes/node-process.ts';

/** What somebody wants a job to do. It has either `command` or `url`. */
export interface Intent {
  readonly command?: string;
  readonly env?: Readonly<Record<string, string>>;
  readonly url?: string;
  readonly method?: string;
  readonly body?: string;
  /** Further keys that both spellings share, such as `tags` or `notify`. No importer gets such an intent. */
  readonly keys?: JsonObject;
}

/** `impossible`: this way can't express the intent. */
export type Saved = { readonly name: string } | { readonly refusal: string } | 'impossible';

type Way = (intent: Intent, name: string, node: NodeProcess) => Promise<Saved>;

export const runCli = (node: NodeProcess, args: readonly string[], input = '') =>
  cli(args, { environment: { CARILLON_API: node.url }, nowMs: Date.now() }, 0, noTerminal, input);

async function post(node: NodeProcess, job: JsonObject): Promise<Saved> {
  const { status, text } = await node.request({ method: 'POST', path: '/v1/jobs', body: JSON.stringify(job) });
  return status === 201 ? { name: String(job.name) } : { refusal: text };
}

async function apply(node: NodeProcess, yaml: string): Promise<Saved> {
  const { exitCode, out, error } = await runCli(node, ['apply', '-', '--json'], yaml);
  return exitCode === 0 ? { name: JSON.parse(out).created[0] } : { refusal: error };
}

/** Imports a file with one job, and enables the job, as its author would after stopping the former scheduler. */
async function importAndEnable(node: NodeProcess, text: string, ...flags: readonly string[]): Promise<Saved> {
  const { out, error, exitCode } = await imported(text, '--host', node.name, '--timezone', 'UTC', ...flags);
  const saved = exitCode === 0 ? await apply(node, out) : { refusal: error };
  if (typeof saved === 'object' && 'name' in saved) await runCli(node, ['jobs', 'enable', saved.name]);
  return saved;
}

const yearly = '0 0 1 1 *';
const inShort = ({ keys, ...settings }: Intent, name: string): JsonObject => ({
  name,
  schedule: yearly,
  ...settings,
  ...keys,
});
const pairsOf = (env: Intent['env']): readonly string[] => Object.entries(env ?? {}).map((pair) => pair.join('='));

function inLong({ keys, env, ...settings }: Intent, name: string): JsonObject {
  const config =
    settings.url === undefined ? { ...settings, env: pairsOf(env).join(',') } : { method: 'GET', ...settings };
  const executor = settings.url === undefined ? 'shell' : 'http';
  return { name, schedule: `0 ${yearly}`, executor, executor_config: config, ...keys };
}

/** Takes the steps of the form, with its own code. */
function inForm({ command, env, keys, ...request }: Intent, name: string): Draft {
  const blank = { ...newJob({ untagged: 'all', region: 'global' }), name, schedule: `0 ${yearly}`, ...keys };
  if (command !== undefined) {
    const { job } = withScript(blank, command, '');
    return env === undefined ? job : withValue(job, 'executor_config.env_json', JSON.stringify(env));
  }
  const call: Draft = { ...blank, ...actions.find(({ id }) => id === 'http')?.initial };
  return Object.entries(request).reduce((draft, [key, text]) => {
    const path = `executor_config.${key}`;
    return withValue(draft, path, readValue('http', path, text));
  }, call);
}

function inCronicle({ command, env, url, method = 'GET', body = '' }: Intent, name: string, host: string): string {
  const list = (key: string, items: readonly object[]): string =>
    `global/${key}/0 - ${JSON.stringify({ type: 'list_page', items })}`;
  const work =
    command === undefined
      ? { plugin: 'urlplug', params: { url, method, data: body } }
      : { plugin: 'shellplug', params: { script: command } };
  const timing = { months: [1], days: [1], hours: [0], minutes: [0] };
  return [
    '# Cronicle Data Export v1.0',
    list('plugins', [{ id: 'shellplug', env }, { id: 'urlplug' }]),
    list('categories', [{ id: 'general', enabled: 1 }]),
    list('servers', [{ hostname: host }]),
    list('schedule', [{ id: name, title: name, enabled: 1, category: 'general', target: host, timing, ...work }]),
    '',
  ].join('\n');
}

/** The importer for CronJobs is missing, because its jobs need a Kubernetes cluster, and keep their pod as it is. */
export const ways = {
  file: (intent, name, node) => apply(node, stringify(inShort(intent, name))),
  form: (intent, name, node) => post(node, bodyOf(inForm(intent, name))),
  short: (intent, name, node) => post(node, inShort(intent, name)),
  long: (intent, name, node) => post(node, inLong(intent, name)),
  async crontab({ command, env, keys }, _name, node) {
    if (command === undefined || command.includes('\n') || keys !== undefined) return 'impossible';
    const lines = ['MAILTO=""', ...pairsOf(env), `${yearly} ${command}`, ''];
    return await importAndEnable(node, lines.join('\n'), '--no-system', '--user', userInfo().username);
  },
  async cronicle(intent, name, node) {
    return intent.keys === undefined ? await importAndEnable(node, inCronicle(intent, name, node.name)) : 'impossible';
  },
  async rundeck({ command, env, keys }, name, node) {
    if (command === undefined || env !== undefined || keys !== undefined) return 'impossible';
    return await importAndEnable(node, JSON.stringify([{ name, sequence: { commands: [{ script: command }] } }]));
  },
} satisfies Record<string, Way>;

export type WayName = keyof typeof ways;
