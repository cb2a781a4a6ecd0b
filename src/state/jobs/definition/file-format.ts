import {
  either,
  integer,
  listOf,
  objectOf,
  optional,
  type Schema,
  stringMap,
  text,
} from '../../../encoding/json-schema.ts';

/** The key with which a job in a file names its former name. It isn't stored. */
export const renamedFromKey = 'renamed_from';

/**
 * A file only sets up variables, pools and the like if it contains this key and value. Otherwise, the keys next to
 * `jobs` are just a place for YAML anchors.
 */
export const formatKey = 'format';
export const fileFormat = 'carillon/v1';

export const sectionKeys = ['vars', 'pools', 'calendars', 'webhooks', 'summaries'] as const;
export type SectionKey = (typeof sectionKeys)[number];

export const isSectionKey = (key: string): key is SectionKey => sectionKeys.some((known) => known === key);

interface Section {
  /** What one entry is called in messages. */
  readonly noun: string;
  /** The settings of an entry, as in the request that stores it. */
  readonly settings: Schema<Readonly<Record<string, unknown>>>;
  /** If there is only one setting, its key. Then an entry can also consist of just the value. */
  readonly only?: string;
}

/** The sections of a file. Each is a map from names to entries. */
export const sections: Readonly<Record<SectionKey, Section>> = {
  vars: { noun: 'variable', only: 'value', settings: objectOf({ value: text }) },
  pools: { noun: 'pool', only: 'size', settings: objectOf({ size: { ...integer(1), example: '5' } }) },
  calendars: { noun: 'calendar', only: 'days', settings: objectOf({ days: either(listOf(text), stringMap) }) },
  webhooks: {
    noun: 'webhook',
    settings: objectOf({ url: text, headers: optional(listOf(text)), body: optional(text), accepted: optional(text) }),
  },
  summaries: {
    noun: 'summary',
    settings: objectOf({
      at: { ...text, example: '07:30' },
      since: optional(text),
      timezone: optional(text),
      owner: optional(text),
      to: listOf(text),
    }),
  },
};
