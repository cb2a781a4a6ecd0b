import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { version } from '../../src/common/version.ts';
import type { AgentConfig } from '../../src/config/agent-config.ts';
import { createClientExecutors } from '../../src/executors/brokers/executor.ts';
import { createContainerExecutor } from '../../src/executors/container/executor.ts';
import { createHttpExecutor } from '../../src/executors/http/executor.ts';
import { createPluginExecutor, createPluginRunner, type PluginHost } from '../../src/executors/plugins/runner.ts';
import type { PluginTable } from '../../src/executors/plugins/types.ts';
import { createShellExecutor } from '../../src/executors/shell/executor.ts';
import { callS3 } from '../../src/notifications/senders.ts';
import type { S3Account } from '../../src/notifications/settings.ts';
import { readBootId } from '../../src/platform/boot-id.ts';
import { FileWork } from '../../src/platform/file-work.ts';
import { system } from '../../src/platform/system.ts';
import { systemTimers } from '../../src/platform/timers.ts';
import type { Executor, ExecutorName } from '../../src/state/jobs/executors.ts';
import { dataDirectoryKey } from '../../src/store/data-directory.ts';
import type { ExecutorConfig, ExecutorPorts } from './actor.ts';
import { createGuard } from './guard.ts';
import { keepersDirectoryOf } from './keeper/folders.ts';
import type { Keepers } from './keeper/keepers.ts';
import { openKeepers } from './keeper/processes.ts';
import { openJournalFile } from './open-journal.ts';
import { OutputFiles } from './output-files.ts';
import { StopNotes } from './stop-notes.ts';

export { executorActor as definition } from './actor.ts';

export interface ExecutorPortsConfig extends ExecutorConfig {
  readonly dataDirectory: string;
  /** How shell jobs are started: each with `spawn`, or in shells that were started in advance. */
  readonly mode: AgentConfig['executorMode'];
  readonly keepsJobs: boolean;
  readonly jobDirectory: AgentConfig['jobDirectory'];
  readonly jobEnv: AgentConfig['jobEnv'];
  /** Socket of the container engine. Empty for the defaults of Docker and Podman. */
  readonly containerSocket: string;
  readonly kubernetes: AgentConfig['kubernetes'];
  readonly httpConnectionsPerHost: number;
  /** Executors that users have added. */
  readonly plugins: PluginTable;
  readonly wholeOutputBytes: number;
  readonly wholeOutputMs: number;
  /** The accounts of the processor `s3`. */
  readonly outputStores: Readonly<Record<string, S3Account>>;
}

/** The folder of the plugin scripts. Its relative path is the same in the sources and in the bundle. */
const scripts = new URL('../../src/executors/plugins/', import.meta.url);

/** The keepers come first, because the executors remove all containers and processes that nobody claims. */
export const openPorts = async (config: ExecutorPortsConfig): Promise<ExecutorPorts> =>
  openWith(system.hasKeepers ? await openKeepersOf(config) : undefined, config);

/** Even without `--keep-jobs`, an earlier process of the node may have left keepers. */
function openKeepersOf(config: ExecutorPortsConfig): Promise<Keepers> {
  const { dataDirectory, stopGraceMs, jobDirectory, jobEnv, containerSocket } = config;
  const kept = ['shell', 'container'].filter((name) => config.keepsJobs && !Object.hasOwn(config.plugins, name));
  const mode = config.mode === 'spawn' ? 'spawn' : 'pool';
  return openKeepers({
    directory: keepersDirectoryOf(dataDirectory),
    program: fileURLToPath(new URL('./keeper/main.js', import.meta.url)),
    executors: new Set(kept),
    settings: { nodeKey: dataDirectoryKey(dataDirectory), mode, stopGraceMs, jobDirectory, jobEnv, containerSocket },
  });
}

const openWith = async (keepers: Keepers | undefined, config: ExecutorPortsConfig): Promise<ExecutorPorts> => ({
  keepers,
  journal: await openJournalFile(config.dataDirectory),
  executors: new Map([
    ...(config.kubernetes.mode === 'off' ? [] : [['kubernetes', await openKubernetes(config)] as const]),
    ...(config.kubernetes.mode === 'only' ? [] : openOthers(config, keepers)),
  ]),
  archive: (log, errorChanged) =>
    new OutputFiles(
      {
        uploads: {
          folder: resolve(config.dataDirectory, 'uploads'),
          accounts: config.outputStores,
          send: callS3,
          timers: systemTimers,
          nowMs: () => Date.now(),
          errorChanged,
        },
        quota: { folder: resolve(config.dataDirectory, 'outputs'), maxBytes: config.wholeOutputBytes },
        maxAgeMs: config.wholeOutputMs,
        storedBytes: config.outputLimitBytes,
      },
      log,
    ),
  bootId: readBootId(),
  stopNotes: new StopNotes(config.dataDirectory),
  guard: createGuard(
    fileURLToPath(new URL('./stop-leased-jobs.js', import.meta.url)),
    dataDirectoryKey(config.dataDirectory),
    {
      dataDirectory: resolve(config.dataDirectory),
      containerSocket: config.containerSocket,
    },
  ),
});

/** The code for Kubernetes is only loaded on nodes that need it. */
const openKubernetes = async ({ kubernetes, stopGraceMs }: ExecutorPortsConfig): Promise<Executor> =>
  (await import('../../src/executors/kubernetes/executor.ts')).createKubernetesExecutor({ ...kubernetes, stopGraceMs });

/** Opens all other executors. If a plugin has the same name as a built-in executor, it comes later and replaces it. */
function openOthers(
  config: ExecutorPortsConfig,
  keepers: Keepers | undefined,
): readonly (readonly [name: string, executor: Executor])[] {
  const files = new FileWork(systemTimers);
  const { stopGraceMs, dataDirectory } = config;
  const nodeKey = dataDirectoryKey(dataDirectory);
  const executors: Readonly<Record<Exclude<ExecutorName, 'kubernetes'>, Executor>> = {
    shell: createShellExecutor({
      // With a keeper, pre-forked shells would be idle here.
      mode: config.mode === 'spawn' || config.keepsJobs ? 'spawn' : 'pool',
      stopGraceMs,
      jobDirectory: config.jobDirectory,
      jobEnv: config.jobEnv,
      scratchDirectory: join(dataDirectory, 'scratch'),
      nodeKey,
      files,
    }),
    container: createContainerExecutor({
      socket: config.containerSocket,
      nodeKey,
      stopGraceMs,
      isForeign: (id) => keepers?.has(id) === true,
    }),
    http: createHttpExecutor({ version, files, connectionsPerHost: config.httpConnectionsPerHost }),
    ...createClientExecutors(new URL('../../src/executors/brokers/runner.js', import.meta.url)),
  };
  const host: PluginHost = { shell: () => executors.shell, scripts };
  const plugins = Object.entries(config.plugins).map(
    ([name, settings]) => [name, createPluginExecutor(createPluginRunner(settings, host))] as const,
  );
  return [...Object.entries(executors), ...plugins];
}
