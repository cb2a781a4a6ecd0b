import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { switchMarkOf } from '../../src/importers/crontab/crontab.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';

const settings = path.resolve(import.meta.dirname, '../../src/packaging/debian');
const canRun = process.getuid?.() === 0 && spawnSync('dpkg-deb', ['--version']).status === 0;

/** Simulates systemctl for one service, whose state is stored in a file. */
const systemctl = `#!/bin/sh
here=$(dirname "$0")/..
echo "$*" >>"$here/calls"
case "$*" in
  *is-active*) [ "$(cat "$here/service")" = active ] ;;
  *is-enabled*) grep enabled "$here/unit" ;;
  *start*) echo active >"$here/service" ;;
  *disable*) echo disabled >"$here/service" ;;
  stop*) echo inactive >"$here/service" ;;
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

/**
 * Stands in for a node or a keeper. For each line of its input, it reads another of its files. Its check of the
 * configuration fails if that contains a typo.
 */
const program = `if [ "$1" = check-restart ]; then ! grep typo "$DPKG_ROOT/etc/carillon/carillon.yml" >&2; exit; fi
printf %s "$1" >/proc/$$/comm; while read -r _; do cat "$(dirname "$0")/../code"; done`;

describe.skipIf(!canRun)('the maintainer scripts of the Debian package', () => {
  let folder: TemporaryFolder;

  let printed = '';
  const started: ChildProcess[] = [];

  function dpkg(action: string, what: string): number | null {
    const { status, stderr } = spawnSync('unshare', ['--mount', 'sh', '-c', install, 'sh', folder.path, action, what]);
    printed = stderr.toString();
    return status;
  }

  /** Starts the installed program with this process name. */
  async function startProgram(name: string) {
    const child = spawn('sh', [path.join(folder.path, 'root/usr/lib/carillon/bin/carillon'), name]);
    started.push(child);
    const loadCode = async (): Promise<string> => {
      child.stdin.write('\n');
      return String(await once(child.stdout, 'data'));
    };
    await loadCode();
    return { child, loadCode };
  }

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
    const textOf = (name: string): string => readFileSync(path.join(settings, name), 'utf8');
    for (const name of ['package-steps', 'job-directory.conf'])
      folder.write(`${source}/usr/share/carillon/${name}`, textOf(name));
    folder.write(`${source}/usr/lib/carillon/bin/carillon`, textOf('../../../bin/carillon'));
    execFileSync('chmod', ['755', path.join(folder.path, source, 'usr/lib/carillon/bin/carillon')]);
    folder.write(`${source}/usr/lib/carillon/bin/carillon.cjs`, program);
    folder.write(`${source}/usr/lib/carillon/code`, version);
    for (const script of isConffile ? ['prerm', 'postinst'] : ['prerm', 'postinst', 'postrm']) {
      folder.write(`${source}/DEBIAN/${script}`, textOf(script));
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
    folder.write('service', 'inactive');
    folder.write('unit', 'enabled');
    expect(dpkg('--install', build('1'))).toBe(0);
    folder.write('service', 'active');
  });

  afterEach(() => {
    for (const child of started.splice(0)) child.kill('SIGKILL');
    folder.remove();
  });

  it('an upgrade restarts a running service without stopping it first, and without waiting', () => {
    expect(dpkg('--install', build('2'))).toBe(0);
    expect(read('calls')).toMatch(/--no-block try-restart carillon.service$/);
    expect(read('calls')).not.toContain('stop');
    folder.write('service', 'inactive');
    expect(dpkg('--install', build('3'))).toBe(0);
    expect(read('service')).toBe('inactive');
  });

  it('an upgrade leaves the node running, and says so, if the new version refuses its configuration', () => {
    folder.write('root/etc/carillon/carillon.yml', 'typo');
    expect(dpkg('--install', build('2'))).toBe(0);
    expect(read('calls')).not.toMatch(/restart|stop/);
    expect(printed).toMatch(/typo.*WAS NOT RESTARTED/s);
  });

  it('a running program keeps the files of its version, and unused versions are removed', async () => {
    const first = await startProgram('carillon');
    expect(dpkg('--unpack', build('2'))).toBe(0);
    expect(await (await startProgram('carillon')).loadCode()).toBe('1');
    expect(dpkg('--configure', 'carillon')).toBe(0);
    for (const version of ['3', '4']) expect(dpkg('--install', build(version))).toBe(0);
    expect([await first.loadCode(), await (await startProgram('carillon')).loadCode()]).toEqual(['1', '4']);
    const versions = 'root/usr/lib/carillon/versions';
    const kept = readdirSync(path.join(folder.path, versions)).map((name) => read(`${versions}/${name}/code`));
    expect(new Set(kept)).toEqual(new Set(['1', '3', '4']));
  });

  it('removing the package ends the keepers of all its versions, and no other program', async () => {
    const [keeper, other] = [await startProgram('carillon-keeper'), await startProgram('other')];
    expect([dpkg('--install', build('2')), dpkg('--remove', 'carillon')]).toEqual([0, 0]);
    other.child.stdin.end();
    const ends = await Promise.all([once(keeper.child, 'exit'), once(other.child, 'exit')]);
    expect(ends.map(([code, signal]) => signal ?? code)).toEqual(['SIGTERM', 0]);
    expect(existsSync(path.join(folder.path, 'root/usr/lib/carillon'))).toBe(false);
    expect(printed).not.toContain('WARNING');
  });

  it('removing the package names the switched crontabs, with commands that return them to cron', () => {
    const files = ['etc/crontab', 'etc/anacrontab', "etc/cron.d/ann's shop", 'var/spool/cron/crontabs/ann'];
    for (const file of files) folder.write(`root/${file}`, `# note\n${switchMarkOf('1a2b3c4d')}one\n#carillon# two\n`);
    folder.write('root/etc/cron.d/untouched', '# carillon\n');
    expect(dpkg('--remove', 'carillon')).toBe(0);
    const commands = printed.match(/^ {2}sed .*/gm) ?? [];
    expect(commands).toHaveLength(files.length);
    execFileSync('sh', ['-ec', commands.join('\n')]);
    for (const file of files) expect(read(`root/${file}`)).toBe('# note\none\ntwo');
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

  it.each([
    ['no data', [], true],
    ['the data of this release', ['log/data.mdb', 'first-release'], true],
    ['data among which jobs may have files', ['log/data.mdb'], false],
  ])(
    'a user that exists before the installation, with %s, gets a folder for jobs if it needs one',
    (_, files, gets) => {
      expect(dpkg('--purge', 'carillon')).toBe(0);
      folder.write('bin/getent', '#!/bin/sh\necho carillon:x:900:900::/home/carillon:/bin/sh\n');
      for (const file of files) folder.write(`root/var/lib/carillon/${file}`, '');
      expect(dpkg('--install', build('2'))).toBe(0);
      const dropIn = 'root/etc/systemd/system/carillon.service.d/10-job-directory.conf';
      expect(existsSync(path.join(folder.path, dropIn))).toBe(gets);
    },
  );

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
