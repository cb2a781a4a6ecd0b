/* Combines the edits that two people have made to the same version of a job. */

import { isDeepStrictEqual } from 'node:util';
import { flatValues, isJsonObject } from '../../../src/encoding/json-object.ts';
import { HIDDEN } from '../../../src/state/secrets/masked-command.ts';

type Settings = Readonly<Record<string, unknown>>;

interface Edits {
  readonly base: Settings;
  readonly mine: Settings;
  readonly theirs: Settings;
}

/** These keys depend on each other, so they are taken from the same version. */
const timingKeys = ['schedule', 'parent_job', 'after'];
const actionKeys = ['executor', 'executor_config', 'heartbeat'];

/** The keys of `executor_config` whose texts are lists, in which each row is a setting. */
const lists = [
  {
    key: 'env',
    separator: '=',
    split: (list: string): unknown => list.split(','),
    join: (rows: readonly unknown[]) => rows.join(','),
  },
  { key: 'headers', separator: ':', split: parseOrNull, join: (rows: readonly unknown[]) => JSON.stringify(rows) },
];

function parseOrNull(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return null;
  }
}

/** Returns the rows of a list by their names. Null if they can't be told apart. */
function rowsOf(job: Settings, { key, separator, split }: (typeof lists)[number]): Settings | null {
  const list = configOf(job)[key];
  const rows = list === undefined ? [] : split(String(list));
  if (!Array.isArray(rows)) return null;
  const byName = new Map(rows.map((row) => [String(row).split(separator)[0], row]));
  return byName.size === rows.length ? Object.fromEntries(byName) : null;
}

const configOf = ({ executor_config: config }: Settings): Settings => (isJsonObject(config) ? config : {});

const withConfig = (job: Settings, key: string, value: unknown): Settings => ({
  ...job,
  executor_config: { ...configOf(job), [key]: value },
});

/** Where both have changed a setting, `mine` counts. Also returns what they have changed. `hiddenKeys`: the settings in which they have only changed a secret. */
export function mergeEdits(given: Edits, hiddenKeys: readonly string[] = []) {
  let { base, mine, theirs } = given;
  const shared = lists.filter(
    (list) =>
      [mine, theirs].every((job) => list.key in configOf(job)) &&
      [base, mine, theirs].every((job) => rowsOf(job, list) !== null),
  );
  for (const list of shared) {
    base = withConfig(base, list.key, rowsOf(base, list));
    mine = withConfig(mine, list.key, rowsOf(mine, list));
    theirs = withConfig(theirs, list.key, rowsOf(theirs, list));
  }
  let job = mergeMaps({ base, mine, theirs });
  for (const keys of mine.executor === theirs.executor ? [timingKeys] : [timingKeys, actionKeys]) {
    const isMine = keys.some((key) => !isDeepStrictEqual(mine[key], base[key]));
    if (isMine) job = { ...job, ...Object.fromEntries(keys.map((key) => [key, mine[key]])) };
  }
  const differences = differencesOf({ base, theirs, merged: job }, hiddenKeys);
  for (const { key, join } of shared) job = withConfig(job, key, join(Object.values(configOf(job)[key] ?? {})));
  return { job, differences };
}

function mergeMaps({ base, mine, theirs }: Edits): Settings {
  const entries = Object.keys({ ...theirs, ...mine }).map((key): readonly [string, unknown] => {
    const [before, own, other] = [base[key], mine[key], theirs[key]];
    if (isDeepStrictEqual(own, before)) return [key, other];
    // Whoever removes the last key of a map doesn't remove the keys that somebody else has added.
    const areMaps = isJsonObject(other) && isJsonObject(own ?? {}) && !isDeepStrictEqual(other, before);
    if (!areMaps) return [key, own];
    return [
      key,
      mergeMaps({ base: isJsonObject(before) ? before : {}, mine: isJsonObject(own) ? own : {}, theirs: other }),
    ];
  });
  return Object.fromEntries(entries.filter(([, value]) => value !== undefined));
}

const OTHER_SECRET = 'another secret, which is hidden';

function differencesOf(
  { base, theirs, merged }: Readonly<Record<'base' | 'theirs' | 'merged', Settings>>,
  hiddenKeys: readonly string[],
) {
  const valuesOf = (job: Settings) => new Map(flatValues(job).filter(([, value]) => value !== undefined));
  const [before, after, saved] = [valuesOf(base), valuesOf(theirs), valuesOf(merged)];
  return [...new Set([...after.keys(), ...before.keys()])].flatMap((key) => {
    const [their, result] = [after.get(key) ?? null, saved.get(key) ?? null];
    if (their !== (before.get(key) ?? null)) return { key, theirs: their, saved: result };
    const isHidden = their?.includes(HIDDEN) === true && hiddenKeys.some((one) => `${key}.`.startsWith(`${one}.`));
    // A save keeps the stored secret wherever the mark still stands.
    return isHidden ? { key, theirs: OTHER_SECRET, saved: result === their ? OTHER_SECRET : result } : [];
  });
}
