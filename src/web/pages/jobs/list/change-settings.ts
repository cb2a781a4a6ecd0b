import { type Draft, isMap, textAt, valueAt } from '../edit/draft.ts';
import { completeCron, type Field, sectionsFor } from '../edit/fields.ts';

/** A group of settings that can be changed for several jobs. */
interface Group {
  readonly title: string;
  readonly fields: readonly Field[];
}

/** Prefix of the paths of fields that contain the names of entries to remove, such as `-tags`. */
const removal = '-';

const addAndRemove = (path: string, noun: string, example: string): readonly Field[] => [
  { path, label: `Add ${noun}`, kind: 'pairs', width: 'full', empty: `${example}=…` },
  { path: `${removal}${path}`, label: `Remove ${noun}`, width: 'full', empty: example },
];

const ownGroups: readonly Group[] = [
  {
    title: 'Schedule',
    fields: [
      { path: 'schedule', label: 'Schedule', kind: 'code', width: 'half', empty: '0 0 2 * * *, or @daily' },
      { path: 'timezone', label: 'Time zone', width: 'half', empty: "the cluster's default" },
    ],
  },
  { title: 'Nodes', fields: addAndRemove('tags', 'tags', 'role') },
];

const answers = [
  ['', 'No'],
  ['true', 'Yes'],
] as const;

/** An unchecked box would not show whether the setting is changed. */
const withAnswers = (field: Field): Field =>
  field.kind === 'flag' ? { ...field, kind: 'choice', options: answers } : field;

const fieldsOf = (field: Field): readonly Field[] =>
  field.path === 'metadata' ? addAndRemove('metadata', 'metadata', 'tier') : [withAnswers(field)];

/** The settings that can be changed for jobs with this executor. It is empty if the jobs have different executors. */
export const settingGroups = (executor: string): readonly Group[] => [
  ...ownGroups,
  ...sectionsFor(executor).map(({ title, fields }) => ({ title, fields: fields.flatMap(fieldsOf) })),
];

/**
 * Returns the new settings as the API expects them. Empty fields reset a setting to its default value. Null if no
 * setting is changed.
 */
export function patchOf(fields: readonly Field[], draft: Draft): Draft | null {
  const patch = fields.reduce<Draft>((before, field) => {
    const { path } = field;
    if (path.startsWith(removal)) {
      const names = textAt(draft, path)
        .split(',')
        .map((name) => name.trim());
      return names.filter((name) => name !== '').reduce((all, name) => put(all, [path.slice(1), name], null), before);
    }
    const value = valueAt(draft, path);
    if (isMap(value)) return Object.entries(value).reduce((all, [key, one]) => put(all, [path, key], one), before);
    if (field.kind === 'pairs') return before;
    return put(before, path.split('.'), newValue(field, value));
  }, {});
  return Object.keys(patch).length === 0 ? null : patch;
}

function newValue({ path, options }: Field, value: unknown): unknown {
  if (options === answers && !path.startsWith('executor_config.')) return value === 'true';
  return path === 'schedule' && typeof value === 'string' ? completeCron(value) : (value ?? null);
}

function put(patch: Draft, [key = '', ...rest]: readonly string[], value: unknown): Draft {
  const inner = patch[key];
  return { ...patch, [key]: rest.length === 0 ? value : put(isMap(inner) ? inner : {}, rest, value) };
}
