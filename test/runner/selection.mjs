// Selects the test files for the arguments of `npm test`.
import { relative, resolve, sep } from 'node:path';
import { root, testFiles } from './test-files.mjs';
import { stemOf, tiers } from './tiers.mjs';

/**
 * Returns the files that an argument names: the unit tests of the folders with this name, in all layers, or else the
 * files whose path contains it. A file may be named without its marks.
 *
 * @param {string} name
 * @param {readonly string[]} files
 */
function filesNamed(name, files) {
  const inFolder = files.filter((file) => file.startsWith('test/unit/') && file.split('/').slice(2, -1).includes(name));
  if (inFolder.length > 0) return inFolder;
  // `resolve` removes a slash at the end, without which a folder would also match longer names.
  const part = relative(root, resolve(root, name)).replaceAll(sep, '/') + (/[/\\]$/.test(name) ? '/' : '');
  return files.filter((file) => file.includes(part) || `${stemOf(file)}.test.ts`.includes(part));
}

/**
 * Returns the files of the tier, or those of them that the names select. Without a tier, names select from all files.
 * Throws if a name matches no file at all, because the user would believe that its tests have passed.
 *
 * @param {string | undefined} tierName
 * @param {readonly string[]} names
 * @param {readonly string[]} allFiles
 */
export function selectTests(tierName, names, allFiles = testFiles()) {
  const hasNames = names.length > 0;
  const wanted = tierName ?? (hasNames ? 'full' : 'fast');
  const [, tier] = Object.entries(tiers).find(([name]) => name === wanted) ?? [];
  if (tier === undefined) throw new Error(`--tier must be one of ${Object.keys(tiers).join(', ')}, not '${wanted}'`);
  const unknown = names.find((name) => filesNamed(name, allFiles).length === 0);
  if (unknown !== undefined) throw new Error(`no test file matches '${unknown}'`);
  const named = hasNames ? new Set(names.flatMap((name) => filesNamed(name, allFiles))) : allFiles;
  const files = [...named].filter(tier.includes);
  if (files.length === 0) throw new Error(`the tier ${wanted} has no such test file`);
  return { tierName: wanted, files, isSample: tier.isSample, hasChecks: tier.hasChecks && !hasNames };
}
