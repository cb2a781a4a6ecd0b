import { createPluginRunner } from '../../src/executors/plugins/runner.ts';
import type { PluginRunner, PluginSettings } from '../../src/executors/plugins/types.ts';
import { createShellExecutor } from '../../src/executors/shell/executor.ts';
import type { Executor } from '../../src/state/jobs/executors.ts';

let shell: Executor | null = null;

/**
 * Returns the `shell` executor that starts plugin programs. It doesn't start any shells in advance, because processors
 * are started rarely, and because a restarted node would have to find and kill such shells.
 */
function ownShell(): Executor {
  shell ??= createShellExecutor({ mode: 'spawn' });
  return shell;
}

export const createProcessorRunner = (settings: PluginSettings, scripts: URL): PluginRunner =>
  createPluginRunner(settings, { shell: ownShell, scripts });
