import { capital } from '../../../format/formats.ts';

/**
 * Returns the field of the form that a server error is about. Null if it isn't about a single field. The form shows
 * all parents in one field.
 */
export const fieldOf = ({ field }: { readonly field: string | null }): string | null =>
  field === 'after.jobs' ? 'parent_job' : field;

/**
 * Whether an error is about the field with this path, or about a part of its value: `tags.role` is part of the field
 * `tags`.
 */
export const isErrorOf = (path: string, error: string | null): boolean =>
  (error ?? '') === path || (path !== '' && error?.startsWith(`${path}.`) === true);

/** Removes the prefix "Job validation failed:" from the message. */
export const plainSentence = (message: string): string =>
  capital(message.replace(/^(?:Job validation failed|Unable to parse payload): /, ''));
