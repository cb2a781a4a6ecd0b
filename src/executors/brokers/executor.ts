import { type ClientKind, clientKinds, type Executor } from '../../state/jobs/executors.ts';
import { HostProcess } from '../plugins/host-process.ts';
import { pluginLimits } from '../plugins/limits.ts';
import { removeAgentVariables } from '../shell/environment.ts';
import type { ClientMessage } from './runner.ts';

/**
 * Creates the executors that need optional packages. All of them run in a single separate process, which executes the
 * script `program`.
 */
export function createClientExecutors(
  program: URL,
  environment: NodeJS.ProcessEnv = process.env,
): Readonly<Record<ClientKind, Executor>> {
  const host = new HostProcess({
    program,
    settings: null,
    environment: removeAgentVariables(environment),
    idleMs: pluginLimits.clientHostIdleTimeoutMs,
    printed: 'remarks',
  });
  const executors = clientKinds.map((kind) => [kind, createExecutor(kind, host)] as const);
  return Object.fromEntries(executors) as Record<ClientKind, Executor>;
}

const createExecutor = (kind: ClientKind, host: HostProcess): Executor => ({
  start: ({ executionId: id, config, ...request }, events) => {
    const message: ClientMessage = { kind, config };
    return host.run({ ...request, id, message: { ...message } }, events);
  },
  close: (done) => host.close(done),
});
