import { flag, optional, text } from '../../../src/encoding/json-schema.ts';
import { shortHash } from '../../../src/state/problems/causes.ts';
import { describeError } from '../server/errors.ts';
import { refuse } from '../server/refusals.ts';

/* Keeps an edit of a calendar, a pool or a similar entry from replacing one that its author has not seen. */

export const entryChanged = describeError(
  'entry_changed',
  409,
  'The entry was created, changed or deleted after you read it.',
);

export const versionsQuery = { versions: { ...flag, description: 'Include `version`.' } };
export const versionQuery = {
  version: { ...text, description: 'Fail unless the entry still has this `version`. `none`: fail if it exists.' },
};
export const entryVersion = optional({ ...text, description: 'Only with `versions`.' });

/** `content`: what a save replaces. Undefined if there is no such entry. */
export const versionOf = (content: unknown): string =>
  content === undefined ? 'none' : shortHash(JSON.stringify(content));

export const versionJson = ({ versions }: { readonly versions: boolean | undefined }, content: unknown) =>
  versions === true ? { version: versionOf(content) } : {};

export function checkVersion(
  { version }: { readonly version: string | undefined },
  what: string,
  content: unknown,
): void {
  if (version === undefined || version === versionOf(content)) return;
  if (version === 'none') refuse(entryChanged, `A ${what} with this name already exists`);
  refuse(entryChanged, `This ${what} was changed in the meantime. Reload the page.`);
}
