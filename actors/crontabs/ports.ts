import { execFile } from 'node:child_process';
import type { KubernetesSettings } from '../../src/config/agent-config.ts';
import { systemConfigHost } from '../../src/config/host.ts';
import { findInPath } from '../../src/executors/shell/programs.ts';
import { MachineFiles } from '../../src/importers/crontab/crontab-files.ts';
import { Accounts } from '../../src/platform/processes/accounts.ts';
import type { CrontabsConfig, CrontabsPorts } from './actor.ts';
import { listCronJobs } from './cron-jobs.ts';

export { crontabsActor as definition } from './actor.ts';

export interface CrontabsPortsConfig extends CrontabsConfig {
  readonly kubernetes: KubernetesSettings;
}

const systemPath = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';
/** If a home directory is on a server that doesn't respond, the processes that look for files would wait forever. */
const TEST_MS = 15_000;

export const openPorts = ({ kubernetes }: CrontabsPortsConfig): CrontabsPorts => {
  const accounts = new Accounts();
  return {
    files: new MachineFiles('/'),
    config: systemConfigHost(),
    runAs: async (user, command) => {
      const found = accounts.find(user, null);
      if (found.type !== 'found') return null;
      const { userId, groupId } = found.account;
      // Unlike Node.js, `setpriv` also sets the supplementary groups.
      const setter = findInPath('setpriv', systemPath);
      const ids = setter === null ? { uid: userId, gid: groupId } : {};
      const flags = [`--reuid=${userId}`, `--regid=${groupId}`, '--init-groups', '--', '/bin/sh'];
      const [program, ...args] = setter === null ? ['/bin/sh'] : [setter, ...flags];
      return await outputOf(program ?? '/bin/sh', [...args, '-c', command], ids);
    },
    listCronJobs: () => listCronJobs(kubernetes),
    listTimers: async () => {
      const program = findInPath('systemctl', systemPath);
      if (program === null) return [];
      const output = await outputOf(program, ['list-timers', '--no-legend', '--no-pager', '--plain'], {});
      return [...(output ?? '').matchAll(/(\S+)\.timer\b/g)].map(([, name = '']) => name);
    },
  };
};

/** Runs a program, and returns its output. Returns null if it fails. */
const outputOf = (
  program: string,
  args: readonly string[],
  ids: { readonly uid?: number; readonly gid?: number },
): Promise<string | null> =>
  new Promise((resolve) => {
    const options = { cwd: '/', env: { PATH: systemPath }, timeout: TEST_MS, killSignal: 'SIGKILL', ...ids } as const;
    execFile(program, args, { ...options, maxBuffer: 1 << 22 }, (error, stdout) =>
      resolve(error === null ? stdout : null),
    );
  });
