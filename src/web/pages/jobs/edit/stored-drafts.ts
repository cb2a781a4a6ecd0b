import type { Draft } from './draft.ts';
import { textWithoutSecrets, withoutSecrets } from './typed-secrets.ts';

/**
 * Values that the user typed before selecting another trigger or executor. They are restored if the user selects the
 * previous trigger or executor again.
 */
export type Aside = ReadonlyMap<string, Draft>;

/** Unsaved input that is stored in the browser. */
export interface StoredDraft {
  /** Identifies the form, because a job may be open in several tabs. */
  readonly id: string;
  /** Name of the job. Empty if the job is new. */
  readonly job: string;
  /** The user who typed this input. */
  readonly user: string;
  readonly atMs: number;
  /** The stored job as it was when the form was opened. Null for a new job. */
  readonly base: Draft | null;
  readonly draft: Draft;
  readonly aside: readonly (readonly [selected: string, values: Draft])[];
  /** The text of the JSON view, if it isn't valid. Otherwise null. */
  readonly json: string | null;
}

const prefix = 'carillon draft ';
const maxDrafts = 20;
const maxAgeMs = 30 * 86_400_000;

/**
 * Accesses the browser's storage. Returns `otherwise` if the browser doesn't permit this, or if the storage is full. In
 * that case, drafts aren't stored.
 */
function attempt<Result>(use: (storage: Storage) => Result, otherwise: Result): Result {
  try {
    return use(localStorage);
  } catch {
    return otherwise;
  }
}

export const newDraftId = (): string => `${Date.now().toString(36)}-${Math.random().toString(36).slice(2)}`;

export function storeDraft(stored: StoredDraft): void {
  const { base, draft, aside, json } = stored;
  const known = base ?? {};
  const safe: StoredDraft = {
    ...stored,
    base: base && withoutSecrets(base, base),
    draft: withoutSecrets(draft, known),
    aside: aside.map(([selected, values]) => [selected, withoutSecrets(values, known)]),
    json: json && textWithoutSecrets(json),
  };
  const text = JSON.stringify(safe);
  attempt((storage) => storage.setItem(prefix + stored.id, text), undefined);
}

export const removeDraft = (id: string): void => attempt((storage) => storage.removeItem(prefix + id), undefined);

/** Removes the earlier attempts to create a job, because they could only fail now that it exists. */
export function removeDraftsOfNewJob(name: string): void {
  for (const { id, job, draft } of storedDrafts()) if (job === '' && draft.name === name) removeDraft(id);
}

/** Returns all stored drafts, latest first. Old ones are removed. */
export function storedDrafts(): readonly StoredDraft[] {
  const keys = attempt((storage) => Object.keys(storage), []).filter((key) => key.startsWith(prefix));
  const drafts = keys
    .map((key) => readDraft(attempt((storage) => storage.getItem(key), null)))
    .filter((stored) => stored !== null)
    .sort((a, b) => b.atMs - a.atMs);
  const isOld = ({ atMs }: StoredDraft, at: number): boolean => at >= maxDrafts || Date.now() - atMs > maxAgeMs;
  for (const { id } of drafts.filter(isOld)) removeDraft(id);
  return drafts.filter((stored, at) => !isOld(stored, at));
}

function readDraft(text: string | null): StoredDraft | null {
  try {
    return JSON.parse(text ?? 'null') as StoredDraft | null;
  } catch {
    return null;
  }
}
