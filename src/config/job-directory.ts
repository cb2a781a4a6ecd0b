import { dirname, isAbsolute, join, relative, sep } from 'node:path';
import type { AgentConfig } from './agent-config.ts';
import type { ConfigHost } from './host.ts';
import { isEarlyNode } from './node-age.ts';
import type { Notice } from './values.ts';

type JobFolders = Pick<AgentConfig, 'jobDirectory' | 'riskyJobDirectory'>;

/**
 * Chooses where jobs start if `--job-dir` isn't set. In a folder that contains the data, a job that cleans up would
 * delete it. But the jobs of an existing node may have files there.
 */
export function defaultJobFolders(host: ConfigHost, dataDirectory: string): JobFolders {
  const { workingDirectory } = host;
  if (!isWithin(dataDirectory, workingDirectory)) return { jobDirectory: null, riskyJobDirectory: null };
  if (isEarlyNode(host, dataDirectory)) return { jobDirectory: null, riskyJobDirectory: workingDirectory };
  return { jobDirectory: join(dirname(dataDirectory), 'carillon.jobs'), riskyJobDirectory: null };
}

export const startsProcesses = ({ executorMode, kubernetes }: AgentConfig): boolean =>
  executorMode !== 'none' && kubernetes.mode !== 'only';

/** The home is a property of the user, so no default of the node can move it. */
export function homeNotice({ homeDirectory: home }: ConfigHost, config: AgentConfig): Notice | null {
  if (home === null || !startsProcesses(config) || !isWithin(home, config.dataDirectory)) return null;
  return {
    level: 'warn',
    message: `A JOB THAT CLEANS UP CAN DELETE THE FILES OF THIS NODE, because the home of jobs is ${home}. Move it with \`usermod --home FOLDER USER\` (docs/operate/upgrade.md#a-separate-folder-for-jobs)`,
  };
}

/** Whether `path` is `folder` or lies below it. */
function isWithin(path: string, folder: string): boolean {
  const rest = relative(folder, path);
  return rest.split(sep)[0] !== '..' && !isAbsolute(rest);
}
