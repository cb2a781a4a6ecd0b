import { isJsonObject, type JsonObject } from '../../encoding/json-object.ts';
import { YamlFault, YamlText } from '../../encoding/yaml.ts';
import { withNeededPipefail } from '../../state/jobs/definition/script-failures.ts';
import { DEFAULT } from '../../state/notifications/job-recipients.ts';
import {
  type Converted,
  convertEach,
  type ForeignJobs,
  type Identity,
  ImportError,
  type ServerDefaults,
  sharedTexts,
  withoutEmpty,
} from '../foreign-jobs.ts';
import { manually, type TrackedValue } from '../tracked-value.ts';
import { readXml } from '../xml-values.ts';
import { readPlace } from './nodes.ts';
import { readRecipients } from './notifications.ts';
import { readOptions, secretsOf } from './options.ts';
import { readSchedule } from './schedule.ts';
import { Variables } from './variables.ts';
import { type Link, readWorkflow } from './workflow.ts';

function readDefinitions(text: string): readonly unknown[] {
  if (/^\s*</.test(text)) {
    // A response of the API has another element around the list.
    const [root] = Object.values(readXml(text));
    const list = isJsonObject(root) ? (root.joblist ?? root) : null;
    return isJsonObject(list) ? [list.job ?? []].flat() : [];
  }
  try {
    const yaml = new YamlText(text);
    // Numbers such as `05` are texts here, because they are parts of schedules.
    return yaml.documents.flatMap(({ contents }) => yaml.read(contents, 'text') ?? []);
  } catch (error) {
    if (error instanceof YamlFault) throw new ImportError(`line ${error.line}: ${error.message}`);
    throw error;
  }
}

export interface RundeckDefaults extends ServerDefaults {
  /** Name of the node that runs the jobs of the Rundeck server itself. */
  readonly host: string;
}

/** Converts job definitions of Rundeck in XML, YAML or JSON. */
export function convertRundeckJobs(text: string, defaults: RundeckDefaults): ForeignJobs {
  const converted = convertEach(readDefinitions(text), {
    identify,
    convert: (job, identity) => convert(job, identity, defaults),
  });
  return {
    source: 'rundeck',
    ...converted,
    notes: [...(defaults.user === undefined ? [sharedTexts.user] : []), folderNote],
  };
}

/** The folder depends on how Rundeck reaches a node, which is a setting of the project or the node. */
const folderNote =
  'The file does not say in which folder commands start. With SSH, Rundeck uses the home directory, but these jobs use the working directory of the Carillon agent. If a job uses relative paths, set its executor_config.cwd';

const groupOf = (job: TrackedValue): string =>
  job
    .at('group')
    .text()
    .replace(/^\/+|\/+$/g, '');

const projectOf = (job: TrackedValue): string => job.at('project').text() || job.at('context', 'project').text();

function identify(job: TrackedValue): Identity {
  const [uuid, id] = [job.at('uuid').text(), job.at('id').text()];
  const title = [groupOf(job), job.at('name').text()].filter((part) => part !== '').join('/');
  return { id: uuid || id || null, title: title || 'job' };
}

function convert(job: TrackedValue, { id, title }: Identity, defaults: RundeckDefaults): Converted {
  leaveOutOthers(job);
  const [name, group] = [job.at('name').text(), groupOf(job)];
  if (name === '') job.reject(job.at('name').invalid('a text').message);
  const { schedule, comment } = readSchedule(job);
  const timezone = job.at('timeZone').text() || (defaults.timezone ?? 'UTC');
  if (schedule !== '@manually' && !job.at('timeZone').isSet && defaults.timezone === undefined)
    job.note(sharedTexts.timezone);
  const place = readPlace(job, defaults.host);
  const options = readOptions(job, { job: timezone, server: defaults.timezone ?? timezone });
  const params = options.flatMap(({ declaration }) => (declaration === null ? [] : [declaration]));
  for (const { name: param, required, default: usual } of schedule === '@manually' ? [] : params) {
    if (required === true && usual === undefined)
      job.reject(`the option ${param} is required, but scheduled runs get no value for it: give it a default`);
  }
  if (defaults.timezone === undefined && JSON.stringify(params).includes('${run.'))
    job.note(
      `dates in its defaults are computed in ${timezone}. If the Rundeck server has another zone, use --timezone`,
    );
  const known = withoutEmpty({
    'job.name': name,
    'job.id': id,
    'job.project': projectOf(job),
    'node.name': place.node,
  });
  const constants = Object.entries({ ...known, 'job.group': group }).map(
    ([key, value]) => [key, String(value)] as const,
  );
  const retry = job.at('retry').attempt(() => retryOf(job), null);
  const timeout = job.at('timeout').attempt(() => durationOf(job.at('timeout')), null);
  if (place.hasSeveralNodes && (timeout !== null || retry !== null))
    job.reject(`its timeout or its retries apply to all nodes together, but in Carillon to each node: ${manually}`);
  const links = readWorkflow(job, new Variables(job, options, new Map(constants)), {
    place,
    retries: retry?.retries ?? 0,
    recipients: readRecipients(job),
    hasTimeout: timeout !== null,
  });
  if (!place.isServer && links.some(({ isLocal }) => isLocal))
    job.note(`its local commands run on the node ${defaults.host}. For another one, use --host`);
  const overlap = overlapOf(job);
  const settingsOf = ({ command, description, after, recipients, isLocal }: Link, at: number): JsonObject =>
    withoutEmpty({
      displayname: at === 0 ? name : `${name}, step ${at + 1}`,
      schedule: at === 0 ? schedule : null,
      after,
      timezone,
      ...(isLocal ? { tags: { node: defaults.host } } : place.settings),
      // A later step must not be skipped, because the steps before it have already run.
      ...(at > 0 && 'concurrency' in overlap ? { concurrency: 'queue', queue_limit: 1000 } : overlap),
      ...retry,
      notify: recipients.length === 0 ? null : { to: [DEFAULT, ...recipients] },
      params: at === 0 && params.length > 0 ? params : null,
      env_secrets: secretsOf(options),
      metadata: withoutEmpty({ group, description: job.at('description').text(), step: description }),
      executor: 'shell',
      executor_config: withoutEmpty({ ...withNeededPipefail({ command, shell: 'true' }), su: defaults.user, timeout }),
    });
  const [settings = {}, ...laterSteps] = links.map(settingsOf);
  const isStopped = !job.at('executionEnabled').flag(true);
  return { name: title, isStopped, settings, laterSteps, ...(comment === null ? {} : { comment }) };
}

function leaveOutOthers(job: TrackedValue): void {
  job.harmlessKeys({
    'it only affects the form in Rundeck': ['defaultTab', 'nodeFilterEditable'],
    'it only affects the messages of Rundeck itself': ['loglevel'],
    'Carillon has no projects': ['project'],
  });
  job.at('context', 'project').harmless('Carillon has no projects');
  job
    .at('runnerSelector')
    .refuse('a runner determines where it runs: remove the runner, and name its machine with --host');
  for (const key of ['loglimit', 'logging'])
    job.at(key).report('the log limit is not imported. Carillon does not stop a run because of its output');
  job.harmlessKeys({ 'it belongs to the log limit': ['loglimitAction', 'loglimitStatus'] });
  // A plugin is often turned on by a key without a value. Only those that clean up or collect data are optional.
  const plugins = job.at('plugins', 'ExecutionLifecycle');
  for (const key of plugins.keys) {
    if (!/^(?:killhandler|roi|result-?data|json-data)/i.test(key))
      job.reject(`the plugin ${plugins.at(key).path} may change how it runs: ${manually}`);
    job.note(`the plugin ${plugins.at(key).path} is not imported`);
    plugins.at(key).harmless('it belongs to a plugin that is not imported');
  }
}

function overlapOf(job: TrackedValue): JsonObject {
  const most = job.at('maxMultipleExecutions').count() ?? 0;
  if (!job.at('multipleExecutions').flag() || most === 1) return { concurrency: 'forbid' };
  if (most > 0)
    job.reject(`Rundeck skips runs if ${most} are active, but with "max_executions", they would wait: ${manually}`);
  return {};
}

const unitSeconds: Readonly<Record<string, number>> = { s: 1, m: 60, h: 3600, d: 86_400, w: 604_800, y: 31_536_000 };

/** Converts a duration such as `1d 6h`. A number without a unit means seconds. Null if it is missing or 0. */
function durationOf(written: TrackedValue): string | null {
  const text = written.text().trim();
  if (!/^(?:\d+[smhdwy]\s*)*\d*$/.test(text)) throw written.invalid('a fixed duration, such as 1h 30m');
  const seconds = [...text.matchAll(/(\d+)([smhdwy])?/g)].reduce(
    (sum, [, count, unit = 's']) => sum + Number(count) * (unitSeconds[unit] ?? 1),
    0,
  );
  return seconds === 0 ? null : `${seconds}s`;
}

function retryOf(job: TrackedValue): { readonly retries: number; readonly retry: JsonObject } | null {
  const written = job.at('retry');
  const retries = (written.keys.includes('retry') ? written.at('retry') : written).count() ?? 0;
  const delay = durationOf(written.at('delay')) ?? durationOf(job.at('retryDelay'));
  return retries === 0 ? null : { retries, retry: { interval: delay ?? '1s' } };
}
