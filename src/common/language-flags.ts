/** Languages that a job's `shell` can name, and the option after which they accept a program. */
const languageFlags: ReadonlyMap<string, string> = new Map([
  ['python', '-c'],
  ['perl', '-e'],
  ['ruby', '-e'],
  ['node', '-e'],
  ['nodejs', '-e'],
]);

/** The name may end with a version, as in `python3.12`. Null if it is not the name of a language. */
export const languageFlagOf = (name: string): string | null =>
  languageFlags.get(/^([a-z]+)[\d.]*$/.exec(name)?.[1] ?? '') ?? null;
