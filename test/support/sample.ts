/** Whether tests leave out their long cases, as in `npm test` without arguments and in the first part of `.ci/run`. */
export const isSample = process.env.TESTS === 'sample';

/** Options of a test that a sample skips, because it takes long and cheaper tests remain. */
export const onlyInFull = { skip: isSample } as const;

/** Returns all seeds or other cases of a test, but only the first `count` in a sample. */
export const sampleOf = <Case>(cases: readonly Case[], count = 1): readonly Case[] =>
  isSample ? cases.slice(0, count) : cases;
