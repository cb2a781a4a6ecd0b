import { findNearest } from '../../common/nearest-word.ts';

/**
 * Returns the job whose name was probably mistyped in this path of the API. `namesWith` lists the names that contain a
 * text. One typing error leaves one half of a name intact, so not all jobs have to be loaded.
 */
export async function findMeantJob(
  path: string,
  namesWith: (part: string) => Promise<readonly string[]>,
): Promise<string | undefined> {
  // Shorter names are similar to too many others.
  const [, typed] = /^v1\/jobs\/([\w-]{4,})(?:[/?]|$)/.exec(path) ?? [];
  if (typed === undefined) return undefined;
  const middle = Math.floor(typed.length / 2);
  const halves = [typed.slice(0, middle), typed.slice(middle + 1)];
  const names = await Promise.all(halves.map((half) => namesWith(half.toLowerCase())));
  // A name with another number belongs to another host or order.
  const digitsOf = (name: string): string => name.replace(/\D/g, '');
  const candidates = names.flat().filter((name) => name !== typed && digitsOf(name) === digitsOf(typed));
  return findNearest(typed, candidates);
}
