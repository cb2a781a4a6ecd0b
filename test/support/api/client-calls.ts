import { type ClientMessage, ClientsRunner } from '../../../src/executors/brokers/runner.ts';
import type { ClientKind } from '../../../src/state/jobs/executors.ts';
import { callPlugin } from '../processes/plugin-calls.ts';

const runner = new ClientsRunner();

/** Runs an execution. Returns the output that Dkron would record: an error is in the first line, before the output. */
export async function record(kind: ClientKind, config: Readonly<Record<string, string>>): Promise<string> {
  const message: ClientMessage = { kind, config };
  const { success, error, text } = await callPlugin(runner, { ...message }).ended;
  return success ? text : `failed: ${error}\n${text}`;
}

/** Each client checks its settings itself, so these errors show that its library has been loaded. */
export const errorsWithoutSettings: Readonly<Record<ClientKind, string>> = {
  gcppubsub: 'missing project',
  grpc: 'url is empty',
  kafka: 'brokerAddress is empty',
  nats: 'url is empty',
  rabbitmq: 'RabbitMQ url is empty',
};
