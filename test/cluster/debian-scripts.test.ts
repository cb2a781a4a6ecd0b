import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { TemporaryFolder } from '../support/temporary-folder.ts';

const settings = path.resolve(import.meta.dirname, '../../src/packaging/debian');
const canRun = process.getuid?.() === 0 && spawnSync('dpkg-deb', ['--version']).status === 0;

/**
 * Simulates systemctl for one service, whose state is stored in a file. `stop` fails once for each line in the file
 * `interrupted`.
 */
const systemctl = `#!/bin/sh
here=$(dirname "$0")/..
echo "$*" >>"$here/calls"
case "$*" in
  *is-active*) [ "$(cat "$here/service")" = active ] ;;
  *is-enabled*) grep enabled "$here/unit" ;;
  *start*) echo active >"$here/service" ;;
  *disable*) echo disabled >"$here/service" ;;
  stop*)
    if [ -s "$here/interrupted" ]; then
      echo deactivating >"$here/service"
      sed -i 1d "$here/interrupted"
      exit 130
    fi
    echo inactive >"$here/service"
    ;;
esac
`;

/**
 * Runs dpkg with a folder as its root. The maintainer scripts get a separate /run, and don't change users or services
 * of this machine. `--no-force-confold`: containers often configure dpkg to ask no questions.
 */
const install = `
mount -t tmpfs tmpfs /run
mkdir -p /run/systemd/system
PATH="$1/bin:$PATH" exec dpkg --root="$1/root" --force-script-chrootless --no-force-confold --log=/dev/null "$2" "$3"
`;

describe.skipIf(!canRun)('the maintainer scripts of the Debian package', () => {
  let folder: TemporaryFolder;

  const dpkg = (action: string, what: string): number | null =>
    spawnSync('unshare', ['--mount', 'sh', '-c', install, 'sh', folder.path, action, what]).status;
  const read = (file: string): string => readFileSync(path.join(folder.path, file), 'utf8').trim();

  /**
   * Builds a package that only contains the real maintainer scripts and a configuration file. `isConffile`: dpkg
   * manages this file, as in release 0.3.0.
   */
  function build(version: string, isConffile = false): string {
    const source = `package-${version}`;
    folder.write(`${source}/${isConffile ? 'etc' : 'usr/share'}/carillon/carillon.yml`, `# Version ${version}\n`);
    mkdirSync(path.join(folder.path, source, 'etc/carillon'), { recursive: true });
    if (isConffile) folder.write(`${source}/DEBIAN/conffiles`, '/etc/carillon/carillon.yml\n');
    folder.write(
      `${source}/DEBIAN/control`,
      `Package: carillon\nVersion: ${version}\nArchitecture: all\nMaintainer: a <a@b>\nDescription: a\n`,
    );
    for (const script of isConffile ? ['prerm', 'postinst'] : ['prerm', 'postinst', 'postrm']) {
      folder.write(`${source}/DEBIAN/${script}`, readFileSync(path.join(settings, script), 'utf8'));
      execFileSync('chmod', ['755', path.join(folder.path, source, 'DEBIAN', script)]);
    }
    const file = path.join(folder.path, `${version}.deb`);
    execFileSync('dpkg-deb', ['--root-owner-group', '-Znone', '--build', path.join(folder.path, source), file]);
    return file;
  }

  beforeEach(() => {
    folder = new TemporaryFolder();
    folder.write('bin/systemctl', systemctl);
    for (const name of ['getent', 'chown']) folder.write(`bin/${name}`, '#!/bin/sh\n');
    execFileSync('chmod', ['-R', '755', path.join(folder.path, 'bin')]);
    for (const file of ['status', 'available', 'info/format', 'updates/.keep', 'triggers/Unincorp'])
      folder.write(`root/var/lib/dpkg/${file}`, file === 'info/format' ? '1\n' : '');
    execFileSync('rm', [path.join(folder.path, 'root/var/lib/dpkg/updates/.keep')]);
    folder.write('interrupted', '');
    folder.write('service', 'inactive');
    folder.write('unit', 'enabled');
    expect(dpkg('--install', build('1'))).toBe(0);
    folder.write('service', 'active');
  });

  afterEach(() => folder.remove());

  it('the package scripts stop the service before an upgrade, and start it again afterwards', () => {
    expect(dpkg('--install', build('2'))).toBe(0);
    expect(read('service')).toBe('active');
    expect(read('calls')).toMatch(/stop carillon[\s\S]*start carillon.service$/);
    expect(read('calls')).not.toContain('disable');
  });

  it('the package scripts also start the service again if it was running without being enabled', () => {
    folder.write('unit', 'disabled');
    expect(dpkg('--install', build('2'))).toBe(0);
    expect(read('calls')).toContain('stop carillon');
    expect(read('service')).toBe('active');
  });

  it.each(['enabled', 'disabled'])(
    'the package scripts neither stop nor start a service that is %s if policy-rc.d forbids it',
    (unit) => {
      folder.write('unit', unit);
      folder.write('root/usr/sbin/policy-rc.d', '#!/bin/sh\nexit 101\n');
      execFileSync('chmod', ['755', path.join(folder.path, 'root/usr/sbin/policy-rc.d')]);
      expect([dpkg('--install', build('2')), dpkg('--remove', 'carillon')]).toEqual([0, 0]);
      expect(read('calls')).not.toMatch(/stop|start|--now/);
    },
  );

  it('the package scripts complete an upgrade even if the first attempt to stop the service was interrupted', () => {
    folder.write('interrupted', 'once\n');
    expect(dpkg('--install', build('2'))).toBe(0);
    expect(read('service')).toBe('active');
    expect(read('calls')).not.toContain('disable');
    expect(read('root/var/lib/dpkg/status')).toContain('Version: 2');
  });

  it('the package scripts leave the service running and enabled if an upgrade is aborted', () => {
    folder.write('interrupted', 'once\ntwice\n');
    expect(dpkg('--install', build('2'))).not.toBe(0);
    expect(read('service')).toBe('active');
    expect(read('calls')).not.toContain('disable');
    expect(read('root/var/lib/dpkg/status')).toContain('Version: 1');
  });

  it('the package scripts disable the service when the package is removed', () => {
    expect(dpkg('--remove', 'carillon')).toBe(0);
    expect(read('service')).toBe('disabled');
  });

  describe('and the configuration file', () => {
    const file = 'root/etc/carillon/carillon.yml';

    it('the configuration file is created by the first installation, and never changed by an upgrade', () => {
      expect(read(file)).toBe('# Version 1');
      folder.write(file, 'server: true\n');
      expect(dpkg('--install', build('2'))).toBe(0);
      expect(read(file)).toBe('server: true');
      // Users who delete it may have another configuration file.
      folder.delete(file);
      expect(dpkg('--install', build('3'))).toBe(0);
      expect(existsSync(path.join(folder.path, file))).toBe(false);
    });

    it.each(['# Version 0.3.0', 'server: true'])('is kept by an upgrade from 0.3.0, until purge: %s', (text) => {
      expect(dpkg('--purge', 'carillon')).toBe(0);
      expect(dpkg('--install', build('0.3.0', true))).toBe(0);
      folder.write(file, `${text}\n`);
      folder.write('service', 'active');
      for (const version of ['0.4.0', '0.5.0']) {
        expect(dpkg('--install', build(version))).toBe(0);
        expect([read('service'), read(file)]).toEqual(['active', text]);
      }
      expect(dpkg('--remove', 'carillon')).toBe(0);
      expect(read(file)).toBe(text);
      expect(dpkg('--purge', 'carillon')).toBe(0);
      expect(existsSync(path.dirname(path.join(folder.path, file)))).toBe(false);
    });

    it('purge removes the configuration file, but no other files in its folder', () => {
      folder.write('root/etc/carillon/s1.join', 'token\n');
      expect(dpkg('--purge', 'carillon')).toBe(0);
      expect(readdirSync(path.join(folder.path, 'root/etc/carillon'))).toEqual(['s1.join']);
    });
  });
});
