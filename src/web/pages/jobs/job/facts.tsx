import type { ReactNode } from 'react';
import type { Job } from '../../../../../dist/api-types.d.ts';
import { useLiveQuery } from '../../../api/live.ts';
import { type Fact, Facts } from '../../../components/facts.tsx';
import { RunsOn } from '../../../components/runs-on.tsx';
import { locale } from '../../../format/formats.ts';
import { isWebPage } from '../../../format/web-page.ts';
import { type Draft, draftOf, settings, textAt, valueAt } from '../edit/draft.ts';
import { type Field, mainFieldsOf, paramsIn, readRows, type Section, sectionsFor, valuesIn } from '../edit/fields.ts';

/** Settings that other parts of the page show. */
const shownElsewhere =
  /^(?:name|displayname|schedule|timezone|parent_job|after|executor|tags|disabled|owner|metadata)\b/;

/**
 * Shows all settings of the job, so that users who may not edit it can read them, too. The fields of the form define
 * their names and texts. Settings with default values are left out.
 */
export function Definition({ job }: { readonly job: Job }) {
  const draft = draftOf(job);
  const main = mainFieldsOf(draft) ?? [];
  const sections = sectionsFor(job.executor);
  const known = new Set([...main, ...sections.flatMap(({ fields }) => fields)].map(({ path }) => path));
  const others = settings(draft).filter(
    ([path]) => !shownElsewhere.test(path) && ![...known].some((one) => path === one || path.startsWith(`${one}.`)),
  );
  const facts: readonly Fact[] = [
    ...main.map(({ path, label }) => [label, textAt(draft, path) && <Text text={textAt(draft, path)} />] as const),
    ['Run on', <RunsOn key="nodes" tags={job.tags} />],
    ...sections.map((section) => {
      const values = valuesOf(section, draft);
      return [section.title, section.title === 'Notifications' ? <Notified key="all" own={values} /> : values] as const;
    }),
    ['Metadata', job.metadata && <Tags tags={job.metadata} />],
    ...others.map(([path, value]) => [path, <Text key={path} text={value} />] as const),
    [
      'Total runs',
      `${job.success_count.toLocaleString(locale)} succeeded, ${job.error_count.toLocaleString(locale)} failed`,
    ],
  ];
  return (
    <section>
      <div className="section-head">
        <h2>Definition</h2>
      </div>
      <Facts facts={facts} />
    </section>
  );
}

/**
 * Returns the values of a section. It is left out if it has none, except that it is always shown who is notified, because
 * that also depends on the email address of the team.
 */
function valuesOf(section: Section, draft: Draft): ReactNode {
  const { title, fields, none } = section;
  if (title === 'Team') return null;
  const [long, short] = [fields.filter(isLong), fields.filter((field) => !isLong(field))];
  const words = valuesIn({ ...section, fields: short }, draft);
  const lines = long.flatMap((field) => linesOf(field, draft));
  if (words === '' && lines.length === 0)
    return title === 'Notifications' ? (typeof none === 'string' ? none : none(draft)) : null;
  return (
    <>
      {words}
      {lines.length > 0 && <Text text={lines.join('\n')} />}
    </>
  );
}

const generalChannels: Readonly<Record<string, string>> = {
  webhook: 'after each run',
  pre_webhook: 'before each run',
  cronitor: 'before and after each run',
};

/** `own`: who is notified because of the job's settings. Some webhooks are notified of all jobs. */
function Notified({ own }: { readonly own: ReactNode }) {
  const { answer } = useLiveQuery('GET /v1/notifications', {}, { concerns: () => false });
  const general = (answer?.body ?? []).filter(({ kind }) => Object.hasOwn(generalChannels, kind));
  return (
    <>
      {(own !== 'Nobody' || general.length === 0) && own}
      {general.map(({ kind, place }) => (
        <div key={kind}>
          {place}, {generalChannels[kind]} of all jobs
        </div>
      ))}
    </>
  );
}

/** Whether the form only summarises the value, such as `2 variables`. */
const isLong = ({ kind, path }: Field): boolean =>
  kind === 'environment' || kind === 'headers' || kind === 'params' || kind === 'area' || path === 'env_secrets';

function linesOf({ kind, path }: Field, draft: Draft): readonly string[] {
  const value = valueAt(draft, path);
  if (value === undefined) return [];
  if (kind === 'params') return paramsIn(value).map(paramText);
  if (path === 'env_secrets') return settings(draft).flatMap(([key, name]) => secretLine(key, name));
  const text = textAt(draft, path);
  const rows = kind === 'environment' || kind === 'headers' ? readRows(kind, text) : null;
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
