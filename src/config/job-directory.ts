import { dirname, isAbsolute, relative, sep } from 'node:path';
import { system } from '../platform/system.ts';
import type { AgentConfig } from './agent-config.ts';
import type { ConfigHost } from './host.ts';
import type { Notice } from './values.ts';

type JobSettings = Pick<AgentConfig, 'jobDirectory' | 'dataDirectory' | 'executorMode' | 'kubernetes'>;

/**
 * Warns if a job that cleans up its working directory or its home would delete the node's data. The folders above the
 * data and that of the configuration only count for a service, because `npm start` has its data in the current folder.
 */
export function jobDirectoryNotice(
  host: Pick<ConfigHost, 'workingDirectory' | 'homeDirectory'>,
  { jobDirectory, dataDirectory, executorMode, kubernetes }: JobSettings,
  configPath: string | null,
): Notice | null {
  if (executorMode === 'none' || kubernetes.mode === 'only') return null;
  const isService = relative(dataDirectory, system.serviceData) === '';
  const serviceFolders = [dirname(dataDirectory), ...(configPath === null ? [] : [dirname(configPath)])];
  const isUnsafe = (folder: string): boolean =>
    isWithin(folder, dataDirectory) || (isService && serviceFolders.some((own) => isWithin(own, folder)));
  const start = jobDirectory ?? host.workingDirectory;
  const home = host.homeDirectory;
  const hasUnsafeStart = isUnsafe(start);
  const hasUnsafeHome = home !== null && isUnsafe(home);
  if (!hasUnsafeStart && !hasUnsafeHome) return null;
  const findings = [
    ...(hasUnsafeStart ? [`jobs start in ${start}`] : []),
    ...(hasUnsafeHome ? [`the home of jobs is ${home}`] : []),
  ];
  const steps = [
    'stop the node',
    'create another folder that belongs to its user',
    'move the files of your jobs there',
    ...(hasUnsafeStart ? ['set `job-dir: FOLDER` in the configuration'] : []),
    ...(hasUnsafeHome ? ['run `usermod --home FOLDER USER`'] : []),
  ];
  return {
    level: 'warn',
    message: `A JOB THAT CLEANS UP CAN DELETE THE FILES OF THIS NODE, because ${findings.join(' and ')}. To prevent this, ${steps.join(', ')}, and start the node again (docs/operate/upgrade.md#a-separate-folder-for-jobs)`,
  };
}

/** Whether `path` is `folder` or lies below it. */
function isWithin(path: string, folder: string): boolean {
  const rest = relative(folder, path);
  return rest.split(sep)[0] !== '..' && !isAbsolute(rest);
}
