import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** The source of the host's time zone files. With TZDIR, tests use another release of them. */
export const hostSource = (): string =>
  readFileSync(join(process.env.TZDIR || '/usr/share/zoneinfo', 'tzdata.zi'), 'latin1');

/** A version that is newer than that of any Node.js, and not from a future year. */
export const newestVersion = `${new Date().getUTCFullYear()}zz`;

/** Debian has `zic` in a folder that is only in the PATH of root. */
const zic = existsSync('/usr/sbin/zic') ? '/usr/sbin/zic' : 'zic';

/** Compiles time zone files into `folder`, and gives them this version. */
export function writeZoneFiles(folder: string, source: string, { version = newestVersion, kind = 'slim' } = {}): void {
  const file = join(folder, 'tzdata.zi');
  writeFileSync(file, `# version ${version}\n${source}\n`, 'latin1');
  execFileSync(zic, ['-b', kind, '-d', folder, file], { stdio: 'pipe' });
}
