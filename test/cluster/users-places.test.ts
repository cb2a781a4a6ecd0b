import { spawnSync } from 'node:child_process';
import { chownSync, copyFileSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { fewThreads, withNode } from '../support/processes/node-process.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';
import { DkronClient } from './support/dkron-client.ts';

/**
 * Runs the node as root, but without the right to ignore file permissions. This is the situation on a network mount
 * that squashes root.
 */
const squashed = ['setpriv', '--bounding-set=-dac_override,-dac_read_search'];
const canSquash = process.getuid?.() === 0 && spawnSync('setpriv', [...squashed.slice(1), 'true']).status === 0;
const nobodyId = 65_534;

describe.runIf(canSquash)('a job whose working directory only its user may enter', () => {
  const home = new TemporaryFolder();
  afterAll(() => home.remove());

  it('a job can start in a directory that only its user may enter, and reports missing permissions', async () => {
    mkdirSync(join(home.path, 'work'));
    copyFileSync('/bin/pwd', join(home.path, 'where'));
    chownSync(home.path, nobodyId, nobodyId);
    const cwd = join(home.path, 'work');
    const configs = {
      'by-shell': { command: 'pwd; id -u', shell: 'true', cwd },
      'by-name': { command: 'pwd', cwd },
      'by-path': { command: '../where', cwd },
      'from-elsewhere': { command: `${home.path}/where`, cwd: '/' },
      refused: { command: 'pwd', cwd, su: 'daemon' },
      plain: { command: '/etc/passwd' },
    };
    await withNode({ startedBy: squashed }, async (node) => {
      const dkron = new DkronClient(node);
      const outputs: Record<string, string> = {};
      for (const [name, config] of Object.entries(configs)) {
        await dkron.create({ name, executor_config: { su: 'nobody', ...config } });
        await dkron.run(name, '?wait');
        const [attempt] = await dkron.executions(name);
        outputs[name] = attempt?.output ?? '';
      }
      expect(outputs).toEqual({
        'by-shell': `${cwd}\n${nobodyId}\n`,
        'by-name': `${cwd}\n`,
        'by-path': `${cwd}\n`,
        'from-elsewhere': '/\n',
        refused: expect.stringMatching(/^exit status 126\n.*cd.*\/work/),
        plain: 'fork/exec /etc/passwd: permission denied\n',
      });
    });
  });
});

/** The clone or Node.js may be in the home directory of root, so the user gets the right to read all files. */
const readsAll = ['--inh-caps=+dac_read_search', '--ambient-caps=+dac_read_search'];
const unprivileged = ['setpriv', `--reuid=${nobodyId}`, `--regid=${nobodyId}`, '--clear-groups', ...readsAll];
/** Runs the node as the user `nobody`, who becomes the owner of the node's folder. */
const asNobody = ['sh', '-c', `chown ${nobodyId}:${nobodyId} . && exec ${unprivileged.join(' ')} "$@"`, 'sh'];
const canRunAsNobody =
  process.getuid?.() === 0 && spawnSync('setpriv', [...unprivileged.slice(1), process.execPath, '-v']).status === 0;

describe.runIf(canRunAsNobody)('an agent that does not run as root', () => {
  it('an agent without root privileges runs jobs whose `su` names its own user and group, but no jobs of other users', async () => {
    const own = ['nobody', 'nobody:nogroup', `${nobodyId}`, `${nobodyId}:${nobodyId}`];
    const others = ['daemon', 'nobody:daemon'];
    await withNode({ startedBy: asNobody, flags: [fewThreads] }, async (node) => {
      const dkron = new DkronClient(node);
      const outputOf = async (su: string): Promise<string | undefined> => {
        const name = `as-${su.replace(':', '-')}`;
        await dkron.create({ name, executor_config: { command: 'id -u; cat', shell: 'true', payload: 'SGkK', su } });
        await dkron.run(name, '?wait');
        const [attempt] = await dkron.executions(name);
        return attempt?.output;
      };
      for (const su of own) expect(await outputOf(su), su).toBe(`${nobodyId}\nHi\n`);
      for (const su of others) expect(await outputOf(su), su).toContain('not permitted');
    });
  });
});
