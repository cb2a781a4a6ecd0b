import { type ClientKind, clientKinds, type Executor } from '../../state/jobs/executors.ts';
import { HostProcess } from '../plugins/host-process.ts';
import { pluginLimits } from '../plugins/limits.ts';
import { removeAgentVariables } from '../shell/environment.ts';
import type { ClientMessage } from './runner.ts';

/**
 * Creates the executors for brokers and services. All of them run in a single separate process, which executes the
 * script `program`.
 */
export function createClientExecutors(
  program: URL,
  environment: NodeJS.ProcessEnv = process.env,
): Readonly<Record<ClientKind, Executor>> {
  const { SSL_CERT_FILE: caFile } = environment;
  const host = new HostProcess({
    program,
    settings: null,
    // Google's library has no setting for CA certificates, and Node.js itself ignores `SSL_CERT_FILE`.
    environment: { ...(caFile && { NODE_EXTRA_CA_CERTS: caFile }), ...removeAgentVariables(environment) },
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
