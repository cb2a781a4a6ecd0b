/** An entry of a list that contains secrets, such as a recipient or a header. */
export interface ListEntry {
  /** Entries with the same label look the same when their secrets are hidden. */
  readonly label: string;
  /** Visible text next to the secret, such as its host. It tells entries with the same label apart, but may be edited. */
  readonly place?: string | undefined;
}

export type StoredEntry = ListEntry & { readonly value: string };
/** `value` is null if the entry was sent as a mask. */
export type SentEntry = ListEntry & { readonly value: string | null };

/**
 * Returns the values of a list that a client has sent back, with the stored value for each mask. Null if there is no such
 * value, or if it is unclear which one is meant: after one of two equal masks was deleted, either could have been kept.
 */
export function restoreMasks(sent: readonly SentEntry[], stored: readonly StoredEntry[]): readonly string[] | null {
  const values = sent.map(({ value }) => value);
  const unused = new Set(stored);
  const unusedLike = ({ label }: ListEntry): readonly StoredEntry[] => [...unused].filter((one) => one.label === label);
  for (const entry of sent) {
    const same = unusedLike(entry).find(({ value }) => value === entry.value);
    if (same !== undefined) unused.delete(same);
  }
  for (const [at, entry] of sent.entries()) {
    if (values[at] !== null || entry.place === undefined) continue;
    const [only, other] = unusedLike(entry).filter(({ place }) => place === entry.place);
    if (only === undefined || other !== undefined) continue;
    values[at] = only.value;
    unused.delete(only);
  }
  for (const [at, entry] of sent.entries()) {
    if (values[at] !== null) continue;
    const candidates = unusedLike(entry);
    const [first] = candidates;
    if (first === undefined) return null;
    const masks = sent.filter(({ label }, index) => label === entry.label && values[index] === null);
    if (masks.length < candidates.length && candidates.some(({ value }) => value !== first.value)) return null;
    values[at] = first.value;
    unused.delete(first);
  }
  return values.map((value) => value ?? '');
}
