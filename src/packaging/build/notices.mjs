// Writes the licences of the libraries that a package contains into one file.
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** The nodes' code and the web interface are built separately, so each leaves a list of the libraries in it. */
const LIST_FILE = '.libraries';

/**
 * Lists the libraries to which these bundled modules belong.
 *
 * @param {string} folder
 * @param {Iterable<string>} moduleIds
 */
export function listLibraries(folder, moduleIds) {
  const libraryOf = (id) => /(?:node_modules\/(?:@[^/]+\/)?[^/]+\/)+/.exec(id.replaceAll('\\', '/'))?.[0].slice(0, -1);
  const libraries = new Set([...moduleIds].flatMap((id) => libraryOf(id) ?? []));
  writeFileSync(join(folder, LIST_FILE), JSON.stringify([...libraries]));
}

/** Also names the libraries that are installed beside the code, for all systems, because some come without their licence. */
export function writeNotices(root) {
  const readJson = (...path) => JSON.parse(readFileSync(join(root, ...path), 'utf8'));
  const { packages } = readJson('package-lock.json');
  const lists = ['bundle', 'web'].filter((part) => existsSync(join(root, 'dist', part, LIST_FILE)));
  const bundled = lists.flatMap((part) => readJson('dist', part, LIST_FILE));
  const installed = Object.keys(packages).filter((path) => path !== '' && packages[path].dev !== true);
  const notices = [...new Set([...bundled, ...installed])].sort().map((path) => {
    const { version, license = 'see its package' } = packages[path];
    const title = `${path.split('node_modules/').at(-1)} ${version} (${license})`;
    return [`${'='.repeat(80)}\n${title}`, ...licenceTexts(join(root, path))].join('\n\n');
  });
  const head = 'Carillon contains or installs the following libraries, under these licences.';
  writeFileSync(join(root, 'dist', 'NOTICES.txt'), `${[head, ...notices].join('\n\n')}\n`);
}

function licenceTexts(folder) {
  const entries = existsSync(folder) ? readdirSync(folder, { withFileTypes: true }) : [];
  const files = entries.filter((entry) => entry.isFile() && /^(?:licen[cs]e|copying|notice)/i.test(entry.name));
  return files.map(({ name }) => readFileSync(join(folder, name), 'utf8').trim());
}
