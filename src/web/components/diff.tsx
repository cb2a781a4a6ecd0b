import type { JobChange } from '../../../dist/api-types.d.ts';
import { changedLines } from '../../encoding/changed-lines.ts';
import { flatValues, isJsonObject } from '../../encoding/json-object.ts';
import { shortChange } from '../../state/jobs/spelling/short-change.ts';
import { capital } from '../format/formats.ts';

export type Setting = JobChange['settings'][number];

/** If neither the old nor the new value has more characters than this, both are shown on one line. */
const longest = 14;

/** Shows the differences between two versions of a job, grouped by setting. */
export function Diff({ settings }: { readonly settings: readonly Setting[] }) {
  return (
    <div className="diff">
      {settings.map(readableChange).map(({ key, before, after }) => {
        if (before === after) {
          return (
            <p key={key} className="brief">
              <span>{key}</span>
              <span className="quiet">changed, value hidden</span>
            </p>
          );
        }
        if (Math.max(before?.length ?? 0, after?.length ?? 0) <= longest && !`${before}${after}`.includes('\n')) {
          return (
            <p key={key} className="brief">
              <span>{key}</span>
              <span>
                {before !== null && <del>{before}</del>}
                {after === null ? ', removed' : before !== null && ' → '}
                {after !== null && <ins>{after}</ins>}
              </span>
            </p>
          );
        }
        return (
          <div key={key}>
            <p className="key">{key}</p>
            {[...changedLines(before, after).entries()].map(([at, { sign, text }]) => (
              <p key={at} className={{ '-': 'old', '+': 'new', ' ': 'quiet' }[sign]}>
                {sign} {text}
              </p>
            ))}
          </div>
        );
      })}
    </div>
  );
}

/** Summarises changed settings, for example "Command", "Retries and timeout" or "Schedule and 6 more settings". */
export function settingsTitle(settings: readonly Setting[]): string {
  const [first, second] = settings.map(({ key }) => (key.split('.').at(-1) ?? key).replaceAll('_', ' '));
  const [only] = settings;
  if (first === undefined) return 'Settings';
  if (settings.length === 1 && only?.key === 'disabled') return only.after === null ? 'Enabled' : 'Disabled';
  const start = capital(first);
  if (settings.length === 1) return start;
  return settings.length === 2 ? `${start} and ${second}` : `${start} and ${settings.length - 1} more settings`;
}

/** Returns a change in the short spelling, with one line for each item of a list instead of JSON. */
export function readableChange(setting: Setting): Setting {
  const { key, before, after } = shortChange(setting);
  // The body of a request may be JSON too, and is shown as it is sent.
  if (/(?:^|\.)(?:body|payload|message|command|script)$/.test(key)) return { key, before, after };
  return { key, before: before && linesOfList(before), after: after && linesOfList(after) };
}

function linesOfList(value: string): string {
  try {
    const list: unknown = JSON.parse(value);
    return Array.isArray(list) && list.length > 0 ? list.map(itemWords).join('\n') : value;
  } catch {
    return value;
  }
}

const itemWords = (item: unknown): string =>
  isJsonObject(item)
    ? flatValues(item)
        .filter(([, text]) => text !== 'null' && text !== '')
        .map((pair) => pair.join(': '))
        .join(', ')
    : String(item);
