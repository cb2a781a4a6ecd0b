import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { connect as connectToNats } from '@nats-io/transport-node';
import { connect as connectToRabbit } from 'amqplib';
import { expect } from 'vitest';
import { errorsWithoutSettings } from '../../support/api/client-calls.ts';
import { needs } from '../../support/processes/programs.ts';
import { type Broker, rabbitProgram, startNats, startRabbit } from '../../support/services/brokers.ts';

export const needsBrokers = needs('nats-server', 'epmd', rabbitProgram);

const [user, password] = ['ann', 'f0und3r'];

/** Runs a job with the command line of an installation, and returns its last attempt. */
async function runJob(carillon: string, executor: string, config: Readonly<Record<string, string>>): Promise<unknown> {
  const run = async (args: string, input = '') => {
    const child = spawn('sh', ['-c', `${carillon} ${args}`]);
    // A command that fails early doesn't read its input.
    child.stdin.on('error', () => undefined).end(input);
    const [stdout, stderr] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'exit')]);
    return { code: child.exitCode, stdout, stderr };
  };
  const params = [{ name: 'empty', default: '' }];
  const job = { name: executor, schedule: '@manually', executor, executor_config: config, params };
  const applied = await run('jobs apply --yes -f -', JSON.stringify(job));
  expect(applied.code, applied.stderr).toBe(0);
  const { code } = await run(`jobs run ${executor} --wait`);
  const { stdout: output } = await run(`logs ${executor}`);
  return { success: code === 0, output };
}

/**
 * A client library rejects empty settings before it connects, which shows that it was loaded. `apply` refuses a job without
 * these settings, so they come from a parameter whose value is empty.
 */
const empty = `\${param.empty}`;
const emptySettings = {
  gcppubsub: { project: empty, topic: empty },
  grpc: { url: empty },
  kafka: { brokerAddress: empty, topic: empty },
};

/** A real NATS server and a real RabbitMQ, on loopback, with which the clients of an installation are tested. */
export class Brokers {
  readonly #nats: Broker;
  readonly #rabbit: Broker;
  #messages = 0;

  private constructor(nats: Broker, rabbit: Broker) {
    this.#nats = nats;
    this.#rabbit = rabbit;
  }

  static async start(): Promise<Brokers> {
    const nats = await startNats(user, password);
    try {
      return new Brokers(nats, await startRabbit());
    } catch (error) {
      await nats.stop();
      throw error;
    }
  }

  /**
   * Checks that a running node sends a message to each broker, and loads the other clients. `carillon`: the words with
   * which a shell calls the command line for this node.
   */
  async expectClientsToWork(carillon: string): Promise<void> {
    this.#messages += 1;
    const message = `message ${this.#messages}`;
    await this.#expectNatsMessage(carillon, message);
    await this.#expectRabbitMessage(carillon, message);
    for (const executor of ['gcppubsub', 'grpc', 'kafka'] as const) {
      const output = expect.stringContaining(errorsWithoutSettings[executor]);
      expect(await runJob(carillon, executor, emptySettings[executor])).toEqual({ success: false, output });
    }
  }

  async #expectNatsMessage(carillon: string, message: string): Promise<void> {
    const url = `nats://127.0.0.1:${this.#nats.ports[0]}`;
    const listener = await connectToNats({ servers: url, user, pass: password });
    try {
      const messages = listener.subscribe('bells')[Symbol.asyncIterator]();
      await listener.flush();
      const attempt = await runJob(carillon, 'nats', { url, userName: user, password, subject: 'bells', message });
      expect(attempt).toEqual({ success: true, output: expect.stringContaining('successfully sent') });
      expect((await messages.next()).value?.string()).toBe(message);
    } finally {
      await listener.close();
    }
  }

  async #expectRabbitMessage(carillon: string, message: string): Promise<void> {
    const url = `amqp://guest:guest@127.0.0.1:${this.#rabbit.ports[0]}`;
    const queue = { 'queue.name': 'bells', 'queue.create': 'true', 'queue.durable': 'true' };
    const attempt = await runJob(carillon, 'rabbitmq', { url, ...queue, 'message.body': message });
    expect(attempt).toEqual({ success: true, output: '' });
    const connection = await connectToRabbit(url);
    try {
      const channel = await connection.createChannel();
      expect(await channel.get('bells', { noAck: true })).toMatchObject({ content: Buffer.from(message) });
    } finally {
      await connection.close();
    }
  }

  async stop(): Promise<void> {
    await this.#nats.stop();
    await this.#rabbit.stop();
  }
}
