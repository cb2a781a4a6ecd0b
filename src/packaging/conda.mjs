// Installs the compilers from conda-forge that `npm run package` needs. `conda-lock.json` pins each package with its
// hash. To update that file, change `wanted` in it if necessary, and run `node src/packaging/conda.mjs`.
import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const lockFile = new URL('conda-lock.json', import.meta.url);
const lock = JSON.parse(fs.readFileSync(lockFile, 'utf8'));

/** The oldest version of glibc that the packages support. Node.js requires it. */
export const oldestGlibc = '2.28';

/** Returns the pinned version of a package in one of the lock file's environments. */
export const lockedVersion = (environment, name) => lock[environment].packages[name].version;

/** Runs `micromamba create`, and returns the packages that it has selected. */
function create(platform, folder, args) {
  const channel = ['--channel', 'conda-forge', '--override-channels', '--platform', platform];
  const output = execFileSync('micromamba', ['create', '--yes', '--json', '--prefix', folder, ...channel, ...args], {
    env: { ...process.env, CONDA_OVERRIDE_GLIBC: oldestGlibc },
    stdio: ['ignore', 'pipe', 2],
  });
  return JSON.parse(output).actions.LINK;
}

/** Installs one of the lock file's environments in `folder`. */
export function installLocked(environment, folder) {
  const { platform, packages } = lock[environment];
  const specs = Object.entries(packages).map(([name, { version, build }]) => `${name}==${version}=${build}`);
  // micromamba compares each download with the hash in the channel's index, which is compared with the lock file here.
  // Nothing from the packages runs before that.
  const options = ['--no-deps', '--skip-run-link-scripts', '--no-pyc'];
  for (const { name, sha256 } of create(platform, folder, [...options, ...specs]))
    if (sha256 !== packages[name]?.sha256)
      throw new Error(`${name} from conda-forge has an unexpected SHA-256: ${sha256}`);
}

function updateLock() {
  for (const environment of Object.values(lock)) {
    const found = create(environment.platform, join(tmpdir(), 'carillon-conda'), ['--dry-run', ...environment.wanted]);
    found.sort((a, b) => (a.name < b.name ? -1 : 1));
    environment.packages = Object.fromEntries(
      found.map(({ name, version, build, sha256 }) => [name, { version, build, sha256 }]),
    );
  }
  fs.writeFileSync(lockFile, `${JSON.stringify(lock, null, 2)}\n`);
}

if (process.argv[1] === fileURLToPath(import.meta.url)) updateLock();
