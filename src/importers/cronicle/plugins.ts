import type { JsonObject } from '../../encoding/json-object.ts';
import { writeEnvironment } from '../../state/jobs/definition/environment-config.ts';
import { withoutEmpty } from '../foreign-jobs.ts';
import { Refusal, type TrackedValue } from '../tracked-value.ts';
import { scriptConfig } from './script-config.ts';
import { countOf } from './timing.ts';

/** The values that Cronicle adds to those of the event when it starts a job. */
const runKeys =
  'id now log log_file event event_title hostname command time_start plugin_title category_title nice_target pid source source_event source_log chain_code chain_data chain_description escape_chain_description cwd uid gid'.split(
    ' ',
  );

/** Whether a job in Cronicle has a value with this name. Scripts get it as a variable, and requests as a placeholder. */
const isJobKey = (event: TrackedValue, key: string): boolean => runKeys.includes(key) || event.keys.includes(key);

/** Returns the job's keys `executor` and `executor_config`. `memoryBytes` is 0 if there is no limit. `user`: for plugins without one. */
export function readWork(event: TrackedValue, plugin: TrackedValue, memoryBytes: number, user = ''): JsonObject {
  const id = event.at('plugin').text();
  const title = plugin.at('title').text() || id;
  const program = id === 'shellplug' ? /shell-plugin\.js$|^$/ : id === 'urlplug' ? /url-plugin\.js$|^$/ : null;
  if (!program?.test(plugin.at('command').text()))
    throw new Refusal(
      `it uses the plugin ${JSON.stringify(title)}, which only works in Cronicle: create a shell job that does the same`,
    );
  for (const owner of [event, plugin]) refuseSecrets(owner);
  event.at('files').refuse('files are attached to it: save them on the nodes, and remove them from the event');
  const params = event.at('params').essential();
  // A parameter that the event doesn't have, or that is hidden, has the value from the plugin.
  const declared = plugin.at('params').items();
  const param = (key: string): TrackedValue => {
    const own = declared.find((one) => one.at('id').text() === key);
    if (own === undefined || (params.keys.includes(key) && own.at('type').text() !== 'hidden')) return params.at(key);
    params.at(key).harmless('the plugin sets this value');
    return own.at('value');
  };
  const timeoutSeconds = countOf(event.at('timeout'));
  const work =
    id === 'urlplug'
      ? { executor: 'http', executor_config: requestOf(event, param, timeoutSeconds) }
      : {
          executor: 'shell',
          executor_config: withoutEmpty({
            ...scriptOf(event, plugin, param, declared),
            su: accountOf(plugin, user),
            timeout: timeoutSeconds === 0 ? null : `${timeoutSeconds}s`,
            mem_limit: memoryBytes === 0 ? null : `${memoryBytes}`,
          }),
        };
  plugin.at('params').harmless('they describe the form for events');
  if (id === 'urlplug') plugin.harmlessKeys({ 'a request needs no process': ['cwd', 'uid', 'gid', 'env'] });
  return work;
}

export function refuseSecrets(owner: TrackedValue): void {
  for (const key of ['secret', 'secret_value', 'secret_preview'])
    if (!/^(?:|0|false)$/.test(owner.at(key).text()))
      owner.reject('it gets secret variables from Cronicle: remove them, and set "env_secrets" in the job');
}

type Param = (key: string) => TrackedValue;

function scriptOf(
  event: TrackedValue,
  plugin: TrackedValue,
  param: Param,
  declared: readonly TrackedValue[],
): JsonObject {
  const script = param('script').text();
  const own = declared.map((one) => one.at('id').text().toUpperCase());
  const isOfCronicle = (name: string): boolean =>
    name.startsWith('JOB_')
      ? isJobKey(event, name.slice('JOB_'.length).toLowerCase())
      : new RegExp(`\\$\\{?${name}\\b`).test(script) &&
        (own.includes(name) || /^(?:CRONICLE|BASE_URL|BASE_APP_URL|ARGS)$/.test(name));
  const variable = [...new Set(script.match(/\b[A-Z][A-Z_]+\b/g))].find(
    (name) => isOfCronicle(name) && !new RegExp(`^\\s*(?:export\\s+)?${name}=(?!.*${name})`, 'm').test(script),
  );
  if (variable !== undefined)
    event.reject(
      `its script uses ${variable}, which only Cronicle sets: replace it, for example with CARILLON_EXECUTION_ID or CARILLON_SCHEDULED_AT`,
    );
  const [placeholder] = /\[[\w/.]+\]/.exec(script) ?? [];
  if (param('sub_params').flag() && placeholder !== undefined)
    event.reject(`Cronicle replaces ${placeholder} in its script: write the value into the script`);
  if (param('json').flag()) {
    if (/\b(?:complete|code|chain\w*|notify_\w+)\\?["']?\s*(?::|=>)/.test(script))
      event.reject('its script reports its result in JSON, which Carillon does not read: use the exit code');
    event.note('JSON in the output is not interpreted: a run fails if its exit code is not 0');
  }
  param('annotate').harmless('Carillon stores the time of each line');
  if (param('tty').flag()) event.note('the script runs without a terminal');
  return {
    ...scriptConfig(script),
    cwd: plugin.at('cwd').text(),
    ...environmentOf(event, plugin.at('env')),
  };
}

function accountOf(plugin: TrackedValue, usualUser: string): string {
  const [user, group] = [plugin.at('uid').text() || usualUser, plugin.at('gid').text()];
  if (user === '' && group !== '') plugin.reject('its plugin has a group, but no user: use --user');
  return group === '' ? user : `${user}:${group}`;
}

function environmentOf(event: TrackedValue, env: TrackedValue): JsonObject {
  // cronicle-edge passes at most nine arguments, and drops those with other characters.
  const args = event
    .at('args')
    .text()
    .split(',')
    .map((arg) => arg.trim())
    .filter((arg) => /^[\w.@-]+$/.test(arg))
    .slice(0, 9);
  const variables = env.essential().keys.map((name) => [name, env.at(name).text()] as const);
  return writeEnvironment([...variables, ...args.map((arg, at) => [`ARG${at + 1}`, arg] as const)]);
}

function requestOf(event: TrackedValue, param: Param, eventSeconds: number): JsonObject {
  const method = param('method').text() || 'GET';
  if (method !== 'POST') param('data').harmless('Cronicle only sends it with POST');
  const [url, headers] = [param('url').text().trim(), param('headers').text()];
  const body = method === 'POST' ? param('data').text() : '';
  const [placeholder] =
    [...`${url} ${headers} ${body}`.matchAll(/\[\/?(\w+)(?:[/.][^\]]*)?\]/g)].find(([, key = '']) =>
      isJobKey(event, key),
    ) ?? [];
  if (placeholder !== undefined)
    event.reject(
      `its request contains ${placeholder}, which only Cronicle replaces: use a fixed value, a parameter or \${run.scheduled_at}`,
    );
  param('error_match').refuse(
    'it fails if the response matches an expression, which Carillon can not check: write a success match for all other responses instead',
  );
  for (const key of ['idle_timeout', 'connect_timeout'])
    param(key).harmless('the timeout applies to the whole request');
  const lines = headers.split(/\r?\n/).filter((line) => /^[^:]+:\s*\S/.test(line));
  const limits = [countOf(param('timeout')), eventSeconds].filter((seconds) => seconds > 0);
  return withoutEmpty({
    url,
    method,
    headers: lines.length === 0 ? null : JSON.stringify(lines),
    body,
    timeout: `${limits.length === 0 ? 0 : Math.min(...limits)}`,
    // Without this option, Cronicle takes a redirect for a success, although the work may not be done.
    redirects: param('follow').flag() ? 'follow' : null,
    expectBody: param('success_match').text(),
    tlsNoVerifyPeer: param('ssl_cert_bypass').flag() ? 'true' : null,
  });
}
