import {
  either,
  integer,
  listOf,
  objectOf,
  oneOf,
  optional,
  type Schema,
  stringMap,
  text,
} from '../../../encoding/json-schema.ts';
import { clockChangeRules } from '../../../schedule/zone-table.ts';
import { roles, tokenRules } from '../../access/records.ts';
import { catchupWindows, untaggedRules, weeklySummaryRules } from '../../settings/records.ts';

/**
 * A file only sets up variables, pools and the like if it contains this key and value. Otherwise, the keys next to
 * `jobs` are just a place for YAML anchors.
 */
export const formatKey = 'format';
export const fileFormat = 'carillon/v1';

export const sectionKeys = ['cluster', 'vars', 'pools', 'calendars', 'webhooks', 'summaries', 'login_groups'] as const;
export type SectionKey = (typeof sectionKeys)[number];

export const isSectionKey = (key: string): key is SectionKey => sectionKeys.some((known) => known === key);

interface Section {
  /** What one entry is called in messages. */
  readonly noun: string;
  /** The settings of an entry, as in the request that stores it. */
  readonly settings: Schema<Readonly<Record<string, unknown>>>;
  /** If only one setting is required, its key. Then an entry can also consist of just the value. */
  readonly only?: string;
  /** If the section has a fixed set of entries, the value of each. They can't be deleted. */
  readonly entries?: Readonly<Record<string, Schema>>;
  /**
   * Whether an export leaves the section out, unless the file already has it. Otherwise, copying jobs to another cluster
   * would change who has access to it, or what its other jobs do.
   */
  readonly isOptIn?: true;
}

/** A role, which may be limited to jobs with a prefix, as in `operator:billing-`. */
export const grantPattern = `^(${roles.join('|')})(?::([^\\s*]+))?$`;

/** The sections of a file. Each is a map from names to entries. */
export const sections: Readonly<Record<SectionKey, Section>> = {
  cluster: {
    noun: 'setting',
    only: 'value',
    settings: objectOf({ value: either(text, listOf(text)) }),
    entries: {
      timezone: text,
      untagged_jobs: oneOf(untaggedRules),
      tokens: oneOf(tokenRules),
      clock_change: oneOf(clockChangeRules),
      catchup_window: oneOf(catchupWindows),
      weekly_summary: oneOf(weeklySummaryRules),
      default_recipients: listOf(text),
    },
    isOptIn: true,
  },
  vars: { noun: 'variable', only: 'value', settings: objectOf({ value: text }) },
  pools: {
    noun: 'pool',
    only: 'size',
    settings: objectOf({ size: { ...integer(1), example: '5' }, rate: optional({ ...text, example: '100/m' }) }),
  },
  calendars: { noun: 'calendar', only: 'days', settings: objectOf({ days: either(listOf(text), stringMap) }) },
  webhooks: {
    noun: 'webhook',
    settings: objectOf({
      service: optional({ ...text, example: 'PagerDuty' }),
      target: optional(text),
      url: optional(text),
      headers: optional(listOf(text)),
      body: optional(text),
      accepted: optional(text),
      sign: optional(text),
    }),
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
  login_groups: {
    noun: 'login group',
    only: 'roles',
    settings: objectOf({ roles: listOf({ ...text, pattern: grantPattern }) }),
    isOptIn: true,
  },
};
