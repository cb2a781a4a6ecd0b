import type { ReactNode } from 'react';
import { Link } from 'wouter';
import type { Job } from '../../../../../dist/api-types.d.ts';
import { flatValues } from '../../../../encoding/json-object.ts';
import { definedPart } from '../../../../state/jobs/definition/defined-part.ts';
import { interpreterOf } from '../../../../state/jobs/definition/script-config.ts';
import { bindingTag } from '../../../../state/nodes/targets.ts';
import { useLiveQuery } from '../../../api/live.ts';
import { type Fact, Facts } from '../../../components/facts.tsx';
import { RunsOn } from '../../../components/runs-on.tsx';
import { capital } from '../../../format/formats.ts';
import { activityPath } from '../../../format/job-state.ts';
import { minuteWords } from '../../../format/time-of-day.ts';
import { isWebPage } from '../../../format/web-page.ts';
import { useJobRecipients } from '../../notifications/channels.ts';
import { recipientWords } from '../../notifications/recipient-words.ts';
import { type Draft, isMap, textAt, valueAt, withValue } from '../edit/draft.ts';
import {
  commandField,
  exceptField,
  type Field,
  hasValue,
  latestOnlyField,
  mainFieldsOf,
  paramsIn,
  rowsIn,
  sectionsFor,
  shellField,
  storedPathsOf,
  whereParentRan,
} from '../edit/fields.ts';

/** Settings that other parts of the page show. */
const shownElsewhere =
  /^(?:name|displayname|schedule|timezone|parent_job|after|executor|tags|disabled|owner|owner_email|metadata|per_node)\b/;

const maxShortCommandLength = 120;

/** Returns the command or script of a shell job. Empty for other jobs. */
export const commandOf = ({ executor, executor_config: config }: Job): string =>
  executor === 'shell' ? (config?.command ?? '').trim() : '';

/** Returns the command if it fits under the job's name. Longer ones have their own card. */
export function shortCommandOf(job: Job): string | null {
  const command = commandOf(job);
  return command === '' || command.includes('\n') || command.length > maxShortCommandLength ? null : command;
}

/**
 * Shows all settings of the job, so that users who may not edit it can read them, too. The fields of the form define
 * their names and texts. Settings with default values are left out.
 */
export function Definition({ job }: { readonly job: Job }) {
  const defined = definedPart(job);
  // With an interpreter, `shell` only says that the script is passed on as one text.
  const hasInterpreter = interpreterOf(job.executor_config ?? {}) !== null;
  const repeated = [...(hasInterpreter ? [shellField.path] : []), ...(job.placement === 'parent' ? ['placement'] : [])];
  const draft = repeated.reduce((before, path) => withValue(before, path, undefined), defined);
  const main = mainFieldsOf(draft) ?? [];
  const fields = [exceptField, ...sectionsFor(draft).flatMap((section) => section.fields)];
  const known = [...main, ...fields].flatMap(storedPathsOf);
  const others = flatValues(draft).filter(
    ([path]) => !shownElsewhere.test(path) && !known.some((one) => path === one || path.startsWith(`${one}.`)),
  );
  const placement = job.placement === 'parent' ? whereParentRan : <RunsOn job={job} />;
  const factOf = (field: Field): Fact => [field.label.replace(/, one per line$/, ''), wordsAt(field, draft)];
  const { description: _shownAbove, ...metadata } = job.metadata ?? {};
  const facts: readonly Fact[] = [
    ...main.filter((field) => field !== commandField || commandOf(job) === '').map(factOf),
    ['Runs on', job.heartbeat === undefined && (job.tags?.[bindingTag] ?? placement)],
    ['Saved by', job.saved_by_operator === true && 'An operator, so it only runs on nodes that allow it'],
    ['Independently', job.per_node === true && 'Each node has its own runs'],
    ...fields.filter((field) => field !== latestOnlyField && !shownElsewhere.test(field.path)).map(factOf),
    ['Needed runs', typeof job.latest_only === 'boolean' && (job.latest_only ? 'Only the latest' : 'Each one')],
    ...useGeneralRecipients(job),
    ['Metadata', Object.keys(metadata).length > 0 && <Tags key="metadata" tags={metadata} />],
    ...others.map(([path, value]): Fact => [labelOf(path), value === '{}' ? 'Yes' : <Text key={path} text={value} />]),
  ];
  return (
    <section className="card">
      <div className="section-head">
        <h2>Definition</h2>
        <span className="push" />
        <Link className="button plain" href={activityPath(job.name)}>
          View activity
        </Link>
      </div>
      <Facts facts={facts} />
    </section>
  );
}

/** Names a setting for which the form has no field, such as `Processors, files, log dir`. */
const labelOf = (path: string): string =>
  capital(path.replace('executor_config.', '').replaceAll('.', ', ').replaceAll('_', ' '));

/** Returns the value of a setting in words. Null if it has the default value. */
function wordsAt(field: Field, draft: Draft): ReactNode {
  const { path, kind, options = [] } = field;
  const value = valueAt(draft, path);
  if (kind === 'environment') return hasValue(field, draft) && <Text text={linesOf(field, draft).join('\n')} />;
  // The times of a heartbeat decide when it fails, so they are shown even if they are the defaults.
  const isDefault = String(value) === field.empty && !path.startsWith('heartbeat.');
  if (!value || String(value) === '' || isDefault) return null;
  const text = textAt(draft, path);
  const optionOf = (name: string): string => options.find(([option]) => option === name)?.[1] ?? name;
  if (isLong(field)) return <Text text={linesOf(field, draft).join('\n')} />;
  if (kind === 'flag') return text === 'false' ? 'No' : 'Yes';
  if (kind === 'time') return minuteWords(text);
  if (!Array.isArray(value)) return optionOf(text);
  const wordsOf = kind === 'choices' ? (name: string) => capital(optionOf(name)) : recipientWords;
  return value.map(String).map((item) => <div key={item}>{path.startsWith('notify.') ? wordsOf(item) : item}</div>);
}

const generalChannels: Readonly<Record<string, string>> = {
  webhook: 'after each run',
  pre_webhook: 'before each run',
  cronitor: 'before and after each run',
};

/** Who is notified without being among the recipients of the job: its team, the default recipients, and webhooks for all jobs. */
function useGeneralRecipients({ name, notify, owner_email: email }: Job): readonly Fact[] {
  const { answer } = useLiveQuery('GET /v1/notifications', {}, { concerns: () => false });
  const general = (answer?.body ?? []).filter(({ kind }) => Object.hasOwn(generalChannels, kind));
  const lines = general.map(({ kind, place }) => `${place}, ${generalChannels[kind]} of all jobs`);
  const hasOwn = (notify?.to ?? []).length > 0;
  if (!hasOwn && email !== '') lines.unshift(notify === undefined ? `${email}, about every run` : email);
  const { source, recipients = [] } = useJobRecipients(name).answer?.body ?? {};
  if (answer === undefined || source === undefined) return [];
  if (source === 'default') lines.unshift(...recipients.map(({ to }) => `${recipientWords(to)}, a default recipient`));
  const list = lines.map((line) => <div key={line}>{line}</div>);
  return [hasOwn ? ['Alerts also go to', list.length > 0 && list] : ['Alerts', list.length > 0 ? list : 'Nobody']];
}

/** Whether the value can have many lines. */
const isLong = ({ kind }: Field): boolean =>
  kind === 'headers' || kind === 'params' || kind === 'area' || kind === 'pairs';

function linesOf({ kind, path }: Field, draft: Draft): readonly string[] {
  const value = valueAt(draft, path);
  if (kind === 'params') return paramsIn(value).map(paramText);
  if (path === 'env_secrets') return flatValues(draft).flatMap(([key, name]) => secretLine(key, name));
  if (kind === 'pairs' && isMap(value)) return flatValues(value).map((pair) => pair.join('='));
  const text = textAt(draft, path);
  const rows = kind === 'environment' || kind === 'headers' ? rowsIn(kind, draft) : null;
  return rows?.map((row) => row.join(kind === 'headers' ? ': ' : '=')) ?? [text];
}

const secretLine = (key: string, name: string): readonly string[] =>
  key.startsWith('env_secrets.') ? [`${key.slice('env_secrets.'.length)}: secret ${name}`] : [];

const paramText = ({ name = '', default: value }: ReturnType<typeof paramsIn>[number]): string =>
  value === undefined || value === null ? name : `${name}, default ${value}`;

/** Number of lines that are visible without scrolling. */
const visibleLines = 12;

/** Text with its line breaks. Long texts can be scrolled, also with the keyboard. */
const Text = ({ text }: { readonly text: string }) => (
  <pre
    className="command"
    {...(text.length > 40 * visibleLines || text.split('\n').length > visibleLines ? { tabIndex: 0 } : {})}
  >
    {text}
  </pre>
);

/** Links in the metadata, such as the runbook, can be opened. */
const Tags = ({ tags }: { readonly tags: Readonly<Record<string, string>> }) =>
  Object.entries(tags).map(([key, value]) => (
    <span key={key} className="tag">
      {key}=
      {isWebPage(value) ? (
        <a href={value} target="_blank" rel="noreferrer">
          {value}
        </a>
      ) : (
        value
      )}
    </span>
  ));
