// What `npm run campaign release` runs, and when an item has passed.
import { withShippedServer } from '../runner/ci-items.mjs';
import { mutantNames, testFiles } from '../runner/test-files.mjs';
import { hasMark, stemOf } from '../runner/tiers.mjs';

/** The campaigns with their options, and the test files in which nothing runs without them. */
export const filesOfCampaigns = {
  disasters: ['test/cluster/disasters'],
  docker: ['test/cluster/docker'],
  host: ['test/cluster/host'],
  kubernetes: ['test/cluster/kubernetes'],
  'kubernetes-faults': ['test/cluster/kubernetes-faults'],
  'pages --only tour': ['test/web/tour'],
  upgrade: [
    'test/cluster/upgrade',
    'test/cluster/upgraded-defaults',
    'test/cluster/upgraded-pipeline',
    'test/simulation/previous-release',
  ],
  'year --upgrade': ['test/cluster/year-upgrade'],
};

/**
 * @typedef {object} Item
 * @property {string} name
 * @property {string} command A line for the shell. It may write the rows of `npm test` to the file `$REPORT`.
 * @property {string} [argument] Is appended to the command, which then writes a row with the name of the item.
 * @property {number} [batchSize] So many items with the same command and size share a run, which keeps all cores busy.
 */

/** @param {string} file */
function batchSizeOf(file) {
  if (hasMark(file, 'load')) return 1;
  return file.startsWith('test/unit/') ? 200 : 20;
}

/** @returns {readonly Item[]} */
export function releaseItems() {
  const inCampaigns = Object.values(filesOfCampaigns).flat();
  const files = testFiles().filter((file) => !inCampaigns.includes(stemOf(file)));
  const campaign = 'node test/campaigns/main.mjs';
  return [
    { name: 'programs', command: 'test/campaigns/release-host.sh' },
    { name: 'checks', command: 'npm run build && npm run typecheck && npm run lint -- --error-on-warnings' },
    // These come before the test files, because `campaign kubernetes` installs a validator that a unit test needs.
    { name: 'packages', command: 'npm run package && npm run package:try' },
    ...Object.keys(filesOfCampaigns).map((name) => ({ name: `campaign ${name}`, command: `${campaign} ${name}` })),
    ...files.map((name) => ({
      name,
      // Without the variables, the installation from a git URL and the login with Keycloak aren't tested.
      command: 'INSTALL=git KEYCLOAK="$HOME/.cache/carillon/keycloak" node test/runner/main.mjs --report "$REPORT"',
      argument: name,
      batchSize: batchSizeOf(name),
    })),
    ...mutantNames().map((name) => ({
      name: `mutant ${name}`,
      command: `${campaign} sim-mutants --report "$REPORT"`,
      argument: `--only ${name}`,
      batchSize: 40,
    })),
    { name: 'shipped HTTP server', command: withShippedServer.join(' ') },
  ];
}

/**
 * Divides the items among runs of their commands.
 *
 * @param {readonly Item[]} items
 */
export function batchesOf(items) {
  /** @type {Item[][]} */
  const batches = [];
  for (const item of items) {
    const { command, batchSize = 1 } = item;
    const open = batches.find(
      (batch) => batch.length < batchSize && batch[0]?.command === command && batch[0].batchSize === batchSize,
    );
    if (open === undefined) batches.push([item]);
    else open.push(item);
  }
  return batches;
}

/**
 * @typedef {object} Outcome What a run of a command has left.
 * @property {readonly string[]} names Its items.
 * @property {number} status
 * @property {string} output
 * @property {readonly { name: string, passed: number, failed: number, needed: readonly string[] }[] | null} rows
 */

/**
 * Returns why an item hasn't passed. Null if it has.
 *
 * @param {Pick<Item, 'name' | 'argument'>} item
 * @param {Outcome} outcome
 */
export function findObjection({ name, argument }, { names, status, output, rows }) {
  const own = argument === undefined ? rows : (rows ?? []).filter((row) => row.name === name);
  const needed = new Set(own?.flatMap((row) => row.needed));
  if (needed.size > 0) return `tests were skipped, because they need ${[...needed].join(', ')}`;
  if (own?.some(({ failed }) => failed > 0)) return 'it has failed';
  if (own?.every(({ passed }) => passed === 0)) return 'no test has passed';
  // A failure that belongs to no item, such as an unhandled error, could be that of any of them.
  const failures = rows?.filter(({ failed }) => failed > 0) ?? [];
  const isExplained = failures.length > 0 && failures.every((row) => names.includes(row.name));
  if (status !== 0 && !isExplained) return `exit code ${status}`;
  if (argument !== undefined) return null;
  // `npm run package` and Vitest also succeed if they have skipped their work.
  const [skipped = null] = /(?<=^carillon: )skipped .*|(?<=^ *)Tests +\d+ skipped.*/m.exec(output) ?? [];
  return skipped;
}
