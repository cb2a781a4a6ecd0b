import { join } from 'node:path';
import { FIRST_RELEASE_FILE, STARTED_FILES } from '../common/servers.ts';
import { type ConfigHost, exists } from './host.ts';

/**
 * Whether a node with this data directory has started before the first release was recorded there, which 0.14 began to
 * do. Such a node keeps its folder for jobs and its configuration file, because its jobs may depend on them.
 */
export const isEarlyNode = (host: ConfigHost, dataDirectory: string): boolean =>
  STARTED_FILES.some((name) => exists(host, join(dataDirectory, name))) &&
  !exists(host, join(dataDirectory, FIRST_RELEASE_FILE));
