import { usualSchedule } from '../../../../state/jobs/spelling/usual-forms.ts';
import { type Draft, isMap, textAt, valueAt } from '../edit/draft.ts';
import { exceptField, type Field, sectionsFor, storedPathsOf } from '../edit/fields.ts';

/** A group of settings that can be changed for several jobs. */
interface Group {
  readonly title: string;
  readonly fields: readonly Field[];
}

/** Prefix of the paths of fields that contain the names of entries to remove, such as `-tags`. */
const removal = '-';

const addAndRemove = (path: string, noun: string, example: string): readonly Field[] => [
  { path, label: `Add ${noun}`, kind: 'pairs', width: 'full', example: `${example}=…` },
  { path: `${removal}${path}`, label: `Remove ${noun}`, width: 'full', example },
];

const answers = [
  ['', 'No'],
  ['true', 'Yes'],
] as const;

/** An unchecked box would not show whether the setting is changed. */
const withAnswers = (field: Field): Field =>
  field.kind === 'flag' ? { ...field, kind: 'choice', options: answers } : field;

/** Prefix of the paths of fields that contain the entries to add to a list. */
const addition = '+';

const listNouns: Readonly<Record<string, string>> = {
  'notify.to': 'recipients',
  'calendars.only': 'required calendars',
  'calendars.except': 'excluded calendars',
};

function fieldsOf(field: Field): readonly Field[] {
  const { path } = field;
  const noun = listNouns[path];
  if (noun === undefined) return path === 'metadata' ? addAndRemove(path, path, 'tier') : [withAnswers(field)];
  const edit = (sign: string, verb: string): Field => ({
    path: sign + path,
    label: `${verb} ${noun}`,
    kind: 'lines',
    hint: 'One per line',
  });
  return [edit(addition, 'Add'), edit(removal, 'Remove'), field];
}

const ownGroups: readonly Group[] = [
  {
    title: 'Schedule',
    fields: [
      { path: 'schedule', label: 'Schedule', kind: 'code', width: 'half', example: '0 2 * * * or @daily' },
      { path: 'timezone', label: 'Time zone', width: 'half', empty: "the cluster's default" },
      ...fieldsOf(exceptField),
    ],
  },
  { title: 'Nodes', fields: addAndRemove('tags', 'tags', 'role') },
];

/** The settings that can be changed for jobs with this executor. It is empty if the jobs have different executors. */
export const settingGroups = (executor: string): readonly Group[] => [
  ...ownGroups,
  // A webhook belongs to one job.
  ...sectionsFor({ executor })
    .filter(({ question }) => question !== 'when')
    .map(({ title, fields }) => ({ title, fields: fields.flatMap(fieldsOf) })),
];

/**
 * Returns the new settings as the API expects them. Empty fields reset a setting to its default value. Null if no
 * setting is changed.
 */
export function patchOf(fields: readonly Field[], draft: Draft): Draft | null {
  const patch = fields.reduce<Draft>((before, field) => {
    const { path } = field;
    if (field.kind === 'lines' && listNouns[path] === undefined) {
      const lines = valueAt(draft, path);
      const edit = path.startsWith(addition) ? 'add' : 'remove';
      return lines === undefined ? before : put(before, [...path.slice(1).split('.'), edit], lines);
    }
    if (path.startsWith(removal)) {
      const names = textAt(draft, path)
        .split(',')
        .map((name) => name.trim());
      return names.filter((name) => name !== '').reduce((all, name) => put(all, [path.slice(1), name], null), before);
    }
    const value = valueAt(draft, path);
    if (isMap(value)) return Object.entries(value).reduce((all, [key, one]) => put(all, [path, key], one), before);
    if (field.kind === 'pairs') return before;
    return storedPathsOf(field).reduce(
      (all, one) => put(all, one.split('.'), newValue(field, valueAt(draft, one))),
      before,
    );
  }, {});
  return Object.keys(patch).length === 0 ? null : patch;
}

function newValue({ path, options }: Field, value: unknown): unknown {
  if (options === answers && !path.startsWith('executor_config.')) return value === 'true';
  return path === 'schedule' && typeof value === 'string' ? usualSchedule(value) : (value ?? null);
}

function put(patch: Draft, [key = '', ...rest]: readonly string[], value: unknown): Draft {
  const inner = patch[key];
  return { ...patch, [key]: rest.length === 0 ? value : put(isMap(inner) ? inner : {}, rest, value) };
}
