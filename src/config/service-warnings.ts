import { readFileSync } from 'node:fs';
import type { AgentConfig } from './agent-config.ts';
import type { Notice } from './values.ts';

/** How systemd has started a process. */
export interface ServiceFacts {
  readonly args: readonly string[];
  /** The files `cgroup` and `mountinfo` of the process. */
  readonly cgroups: string;
  readonly mounts: string;
}

export function readServiceFacts(pid: string, args: readonly string[]): ServiceFacts {
  const read = (name: string): string => {
    try {
      return readFileSync(`/proc/${pid}/${name}`, 'utf8');
    } catch {
      return '';
    }
  };
  return { args, cgroups: read('cgroup'), mounts: read('mountinfo') };
}

/** Finds the settings of a drop-in with which running jobs don't survive a restart of the service. */
export function serviceWarnings(
  { keepsJobs, executorMode }: Pick<AgentConfig, 'keepsJobs' | 'executorMode'>,
  { args, cgroups, mounts }: ServiceFacts,
): readonly Notice[] {
  if (executorMode === 'none') return [];
  // The fourth field is the mounted folder, and the fifth its place.
  if (keepsJobs && /^(?:\S+ ){3}\S*\/systemd-private-\S+ \/tmp /m.test(mounts)) {
    const message =
      'JOBS LOSE THEIR FILES IN /tmp WHEN THE SERVICE RESTARTS, because it has PrivateTmp=yes. To remove this setting, use `systemctl edit`';
    return [{ level: 'warn', message }];
  }
  const isChosen = args.some((arg) => arg.startsWith('--keep-jobs'));
  if (!keepsJobs && !isChosen && /\/carillon\.service$/m.test(cgroups)) {
    const message =
      'JOBS DO NOT OUTLIVE A RESTART OF THE SERVICE, because its ExecStart lacks --keep-jobs. Add this flag with `systemctl edit carillon`, or --keep-jobs=false to do without a keeper';
    return [{ level: 'warn', message }];
  }
  return [];
}
