import { isJsonObject, type JsonObject, textOf } from '../../../encoding/json-object.ts';
import { visible } from '../../../encoding/visible-text.ts';
import { hideWebhookSecrets } from '../../../notifications/named-webhooks.ts';
import { webhookRecipes } from '../../../notifications/webhook-recipes.ts';
import { sectionKeys, sections } from '../../../state/jobs/definition/file-format.ts';
import { findPlaceholders } from '../../../state/jobs/params.ts';
import { withoutUrlPath } from '../../../state/notifications/channels.ts';
import { webhookNamesIn } from '../../../state/notifications/recipients.ts';
import { HIDDEN } from '../../../state/secrets/masked-command.ts';
import { restoreMasks, type StoredEntry } from '../../../state/secrets/masked-lists.ts';
import { CliError, exitCodes } from '../../program/types.ts';
import {
  type FiledSetting,
  isDefaultRecipients,
  recipientsIn,
  type Setting,
  settingOf,
  titleOf,
} from './file-settings.ts';
import type { Change, SettingStep } from './plan.ts';

const recipeTexts = new Set(webhookRecipes.flatMap(({ url, headers, body }) => [url, body, ...headers]));

/** Whether a template of a webhook takes its secret from the stored secrets, or is known to contain none. */
const isPublic = (text: string): boolean =>
  text.includes('${secret.') || recipeTexts.has(text) || /^content-type:/i.test(text);

const textsIn = (list: unknown): readonly string[] => (Array.isArray(list) ? list.map(String) : []);

/**
 * Replaces everything that can contain a password by `***`. `isShown`: which templates of a webhook are kept. By default,
 * these are the ones that can be stored in git.
 */
export function withoutSecrets(setting: Setting, isShown = isPublic): Setting {
  const { section, name, values } = setting;
  const recipients = recipientsIn(setting).map(withoutUrlPath);
  if (section === 'summaries') return settingOf(section, name, { ...values, to: recipients });
  if (isDefaultRecipients(setting)) return settingOf(section, name, { value: recipients });
  if (section !== 'webhooks') return setting;
  const [url, headers, body] = [textOf(values, 'url'), textsIn(values.headers), textOf(values, 'body')];
  const hidden = hideWebhookSecrets({ name, url, headers, body, accepted: '' });
  return settingOf(section, name, {
    ...values,
    url: isShown(url) ? url : hidden.url,
    headers: headers.map((header, at) => (isShown(header) ? header : hidden.headers[at])),
    body: isShown(body) ? body : hidden.body,
  });
}

/** Replaces each value that an export has hidden by the stored one. Null if there is none, or if it is ambiguous. */
function withStoredSecrets(wanted: Setting, stored: Setting | undefined): Setting | null {
  if (wanted.section !== 'webhooks' && wanted.section !== 'summaries' && !isDefaultRecipients(wanted)) return wanted;
  const allHidden = (setting: Setting): JsonObject => withoutSecrets(setting, () => false).values;
  const [ownHidden, storedHidden] = [allHidden(wanted), stored === undefined ? {} : allHidden(stored)];
  const values = new Map(Object.entries(wanted.values));
  for (const [key, value] of Object.entries(wanted.values)) {
    const sent = entriesOf(value, ownHidden[key]).map((entry) =>
      entry.value.includes(HIDDEN) && entry.value === entry.label ? { ...entry, value: null } : entry,
    );
    if (sent.every((entry) => entry.value !== null)) continue;
    const restored = restoreMasks(sent, entriesOf(stored?.values[key], storedHidden[key]));
    if (restored === null) return null;
    values.set(key, Array.isArray(value) ? restored : restored[0]);
  }
  return { ...wanted, values: Object.fromEntries(values) };
}

/** Pairs a text, or each text of a list, with its hidden form. */
function entriesOf(value: unknown, hidden: unknown): readonly StoredEntry[] {
  const labels = [hidden].flat();
  return [value ?? []].flat().map((text, at) => ({ label: String(labels[at]), value: String(text) }));
}

interface SettingsInput {
  readonly filed: readonly FiledSetting[];
  /** The stored entries of all sections that the files contain. */
  readonly stored: readonly Setting[];
  /** Whether stored entries that aren't in the files are deleted. */
  readonly prunes: boolean;
  /** The prefix of the jobs to which the caller is limited. */
  readonly prefix?: string;
  /** Whether the server's secrets are unknown, so that each `***` may stand for one. */
  readonly isOffline?: boolean;
}

export interface SettingsPlan {
  readonly steps: readonly SettingStep[];
  readonly unchanged: number;
  /** A line for each entry that couldn't be compared completely. */
  readonly notes: string;
}

const bySection = (a: Setting, b: Setting): number => sectionKeys.indexOf(a.section) - sectionKeys.indexOf(b.section);

const isSame = (a: Setting, b: Setting): boolean => JSON.stringify(a.values) === JSON.stringify(b.values);

/** Plans the changes that make the settings match the files. Throws a `CliError` if this is impossible. */
export function planSettings({ filed, stored, prunes, prefix = '', isOffline = false }: SettingsInput): SettingsPlan {
  const present = new Map(stored.map((setting) => [titleOf(setting), setting]));
  const files = new Map<string, string>();
  const problems: string[] = [];
  const steps: SettingStep[] = [];
  // The server leaves these out of its lists, so they would seem to be missing.
  const isHidden = ({ section, name }: Setting): boolean =>
    section === 'login_groups' ? prefix !== '' : section === 'vars' && !name.startsWith(prefix);
  let notes = filed.some(isHidden)
    ? `Note: your token is limited to ${visible(prefix)}, so login groups and other variables count as unchanged\n`
    : '';
  // Webhooks are written before the summaries that may use them.
  for (const given of filed.toSorted(bySection)) {
    const [title, { file }] = [titleOf(given), given];
    const before = present.get(title);
    const after = isOffline ? given : withStoredSecrets(given, before);
    if (files.has(title)) problems.push(`${file}: ${title} is also defined in ${files.get(title)}`);
    else if (after === null)
      problems.push(
        `${file}: ${title}: replace ${HIDDEN} by the real value, which isn't stored or looks like another stored one`,
      );
    else if (isHidden(given)) files.set(title, file);
    else if (before === undefined) {
      steps.push(stepOf(after, null));
      if (after.section === 'login_groups')
        notes += `Note: the new ${visible(title)} gets ${visible(textsIn(after.values.roles).join(', '))}\n`;
    } else if (!isSame(before, after)) {
      const looksSame = isSame(
        before,
        withoutSecrets(after, () => false),
      );
      if (!looksSame) steps.push({ ...stepOf(after, changesOf(before, after)), stored: before });
      else
        notes += `Note: ${visible(title)} counts as unchanged, because only admins can compare its URLs and templates\n`;
    }
    files.set(title, file);
  }
  if (problems.length > 0) throw new CliError(problems, exitCodes.refused);
  const deletable = prunes ? stored.filter(({ section }) => sections[section].entries === undefined) : [];
  const pruned = deletable.toSorted(bySection).filter((setting) => !files.has(titleOf(setting)) && !isHidden(setting));
  return {
    steps: [...steps, ...pruned.map((setting) => stepOf(setting, null, true))],
    unchanged: filed.length - steps.length,
    notes,
  };
}

const stepOf = (setting: Setting, changes: readonly Change[] | null, isDeletion = false): SettingStep => ({
  name: titleOf(setting),
  setting,
  changes,
  isDeletion,
});

/** Returns the values as JSON, by path. Each day of a calendar is a separate value. */
const flattened = ({ values }: Setting): ReadonlyMap<string, string> =>
  new Map(
    Object.entries(values).flatMap(([key, value]): [string, string][] =>
      isJsonObject(value)
        ? Object.entries(value).map(([inner, one]) => [`${key}.${inner}`, JSON.stringify(one)])
        : [[key, JSON.stringify(value)]],
    ),
  );

function changesOf(stored: Setting, wanted: Setting): readonly Change[] {
  const [before, after] = [flattened(stored), flattened(wanted)];
  const [shownBefore, shownAfter] = [flattened(withoutSecrets(stored)), flattened(withoutSecrets(wanted))];
  return [...new Set([...before.keys(), ...after.keys()])]
    .filter((key) => before.get(key) !== after.get(key))
    .sort()
    .map((key) => ({ key, before: shownBefore.get(key) ?? null, after: shownAfter.get(key) ?? null }));
}

/** Throws if the plan deletes a setting that one of these jobs uses. A pool would silently lose its limit. */
export function refuseUsedDeletions(steps: readonly SettingStep[], jobs: readonly JsonObject[]): void {
  const deleted = new Set(steps.filter(({ isDeletion }) => isDeletion).map(({ name }) => name));
  if (deleted.size === 0) return;
  const problems = jobs.flatMap((job) => {
    const settings = JSON.stringify([job.params, job.executor_config]);
    const variables = findPlaceholders({ settings }).filter(({ kind }) => kind === 'var');
    const calendars = Object.values(isJsonObject(job.calendars) ? job.calendars : {}).flatMap(textsIn);
    const used = [
      ...calendars.map((name) => titleOf({ section: 'calendars', name })),
      ...webhookNamesIn(textsIn(isJsonObject(job.notify) ? job.notify.to : [])).map((name) =>
        titleOf({ section: 'webhooks', name }),
      ),
      titleOf({ section: 'pools', name: textOf(job, 'pool') }),
      ...variables.map(({ name }) => titleOf({ section: 'vars', name })),
    ];
    return used
      .filter((title) => deleted.delete(title))
      .map((title) =>
        visible(`--prune would delete the ${title}, which the job ${textOf(job, 'name')} uses: add it to the files`),
      );
  });
  if (problems.length > 0) throw new CliError(['nothing was changed', ...problems], exitCodes.refused);
}
