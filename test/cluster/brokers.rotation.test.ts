import { subscribe } from 'node:diagnostics_channel';
import { connect as connectToNats } from '@nats-io/transport-node';
import { Consumer, stringDeserializers } from '@platformatic/kafka';
import { connect as connectToRabbit } from 'amqplib';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { createClientExecutors } from '../../src/executors/brokers/executor.ts';
import type { ExecutionResult } from '../../src/state/jobs/executors.ts';
import { record } from '../support/api/client-calls.ts';
import { needs } from '../support/processes/programs.ts';
import {
  type Broker,
  kafkaFolder,
  makeCertificate,
  rabbitProgram,
  startKafka,
  startNats,
  startRabbit,
} from '../support/services/brokers.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';

const user = 'ann';
const password = 'f0und3r';

describe('the nats executor, against nats-server', needs('nats-server'), () => {
  let broker: Broker;
  let url = '';
  beforeAll(async () => {
    broker = await startNats(user, password);
    url = `nats://127.0.0.1:${broker.ports[0]}`;
  });
  afterAll(() => broker.stop());

  it('a nats job logs in as the user in its config or in its URL', async () => {
    const listener = await connectToNats({ servers: url, user, pass: password });
    const messages = listener.subscribe('bells')[Symbol.asyncIterator]();
    await listener.flush();
    const config = { subject: 'bells', message: 'd\u00eeng' };
    const done = 'Result: Message successfully sent\n';
    expect(await record('nats', { ...config, url, userName: user, password })).toBe(done);
    expect((await messages.next()).value?.string()).toBe('d\u00eeng');
    const named = url.replace('//', `//${user}:${password}@`);
    expect(await record('nats', { ...config, url: named, userName: 'nobody', message: 'dong' })).toBe(done);
    expect((await messages.next()).value?.string()).toBe('dong');
    await listener.close();
  });

  it("a nats job fails if the server doesn't let its user publish to the subject", async () => {
    const config = { url, userName: user, password, message: 'ding' };
    const [open, closed] = await Promise.all(
      ['bells', 'closed'].map((subject) => record('nats', { ...config, subject })),
    );
    expect(open).toMatch(/successfully/);
    expect(closed).toBe('failed: Permissions Violation for Publish to "closed"\n');
  });

  it('a nats job does not reveal the password if the login fails', async () => {
    const wrong = await record('nats', { url, subject: 'bells', userName: user, password: 'sec-ret' });
    expect(wrong).toMatch(/^failed: error connecting to NATS\n.*authorization/i);
    expect(wrong).not.toContain('sec-ret');
  });

  it("connects over TLS if the agent trusts the server's certificate", needs('openssl'), async () => {
    const folder = new TemporaryFolder();
    const tls = makeCertificate(folder);
    const secured = await startNats(user, password, tls);
    const config = { url: `tls://127.0.0.1:${secured.ports[0]}`, subject: 'bells', userName: user, password };
    expect(await record('nats', config)).toMatch(/^failed: error connecting to NATS\n.*self-signed certificate/);
    const program = new URL('../../dist/bundle/src/executors/brokers/runner.js', import.meta.url);
    const executors = createClientExecutors(program, { ...process.env, NODE_EXTRA_CA_CERTS: tls.certificate });
    const result = await new Promise<ExecutionResult>((ended) => {
      const request = { executionId: '1-n0', jobName: 'bell', scheduledAtMs: 0, attempt: 1, outputLimitBytes: 1_000 };
      executors.nats.start({ ...request, config }, { output: () => undefined, ended });
    });
    expect(result).toMatchObject({ success: true, error: '' });
    await new Promise<void>((closed) => executors.nats.close(closed));
    await secured.stop();
    folder.remove();
  });
});

describe('the rabbitmq executor, against rabbitmq-server', needs('epmd', rabbitProgram), () => {
  let broker: Broker;
  let url = '';
  beforeAll(async () => {
    broker = await startRabbit();
    url = `amqp://guest:guest@127.0.0.1:${broker.ports[0]}`;
  }, 180_000);
  afterAll(() => broker.stop());

  it('a rabbitmq job creates its queue, and publishes with all configured properties', async () => {
    const config = { url, 'queue.name': 'bells', 'queue.create': 'true', 'queue.durable': 'true' };
    const message = { 'message.body': 'ding', 'message.messageId': 'first', 'message.delivery_mode': '2' };
    expect(await record('rabbitmq', { ...config, ...message })).toBe('');
    const encoded = { 'message.base64Body': 'AP8=', 'message.content_type': 'application/x-bell' };
    expect(await record('rabbitmq', { url, 'queue.name': 'bells', exchange: '', ...encoded })).toBe('');
    const connection = await connectToRabbit(url);
    const channel = await connection.createChannel();
    expect(await channel.get('bells', { noAck: true })).toMatchObject({
      content: Buffer.from('ding'),
      properties: { contentType: 'text/plain', messageId: 'first', deliveryMode: 2 },
    });
    expect(await channel.get('bells', { noAck: true })).toMatchObject({
      content: Buffer.from([0, 255]),
      properties: { contentType: 'application/x-bell', messageId: undefined },
    });
    await connection.close();
  });

  it('a rabbitmq job fails if no queue receives its message', async () => {
    const config = { url, 'queue.name': 'nobody', 'message.body': 'x' };
    const reason = (exchange: string): string =>
      `failed: NO_ROUTE: ${exchange} has no queue for the routing key "nobody"\n`;
    expect(await record('rabbitmq', config)).toBe(reason('the default exchange'));
    expect(await record('rabbitmq', { ...config, exchange: 'amq.direct' })).toBe(reason('exchange "amq.direct"'));
  });

  it('a rabbitmq job that fails with a server error does not affect the next job', async () => {
    const other = { url, 'queue.name': 'bells', 'queue.create': 'true', 'message.body': 'x' };
    expect(await record('rabbitmq', other)).toMatch(/^failed: .*PRECONDITION_FAILED.*durable/);
    expect(await record('rabbitmq', { ...other, exchange: 'none', 'queue.create': 'false' })).toMatch(/NOT_FOUND/);
    expect(await record('rabbitmq', { ...other, 'queue.create': 'false' })).toBe('');
    const wrong = await record('rabbitmq', { ...other, url: url.replace(':guest@', ':sec-ret@') });
    expect(wrong).toMatch(/^failed: .*ACCESS_REFUSED/);
    expect(wrong).not.toContain('sec-ret');
  });
});

describe('the kafka executor, against Kafka', needs('java', kafkaFolder), () => {
  let broker: Broker;
  let address = '';
  let secure = '';
  beforeAll(async () => {
    broker = await startKafka(user, password);
    address = `127.0.0.1:${broker.ports[0]}`;
    secure = `127.0.0.1:${broker.ports[1]}`;
  }, 180_000);
  afterAll(() => broker.stop());

  it('a kafka job sends messages with keys, with and without a login', { timeout: 60_000 }, async () => {
    const done = 'Result: successfully produced the message on Kafka broker\n';
    // With a single broker, the test can't see whether a message was confirmed by all replicas. So it checks that the
    // executor requests this (`acks` is -1).
    const asked: unknown[] = [];
    subscribe('tracing:plt:kafka:producer:sends:start', (send) => {
      asked.push((send as { readonly options: { readonly acks: number } }).options.acks);
    });
    const config = { brokerAddress: `127.0.0.1:1,${address}`, topic: 'bells' };
    expect(await record('kafka', { ...config, key: 'tenor', message: 'dong' })).toBe(done);
    const login = { brokerAddress: secure, topic: 'bells', saslUsername: user, saslPassword: password };
    expect(await record('kafka', { ...login, saslMechanism: 'sha256', message: 'ding' })).toBe(done);
    expect(await record('kafka', { ...login, saslMechanism: 'sha512' })).toBe(done);
    expect(asked).toEqual([-1, -1, -1]);
    const consumer = new Consumer({
      groupId: 'listeners',
      clientId: 'test',
      bootstrapBrokers: [address],
      deserializers: stringDeserializers,
    });
    const stream = await consumer.consume({ topics: ['bells'], mode: 'earliest', autocommit: false });
    const heard: unknown[] = [];
    for await (const { key, value } of stream) if (heard.push([key, value]) === 3) break;
    expect(heard).toEqual([
      ['tenor', 'dong'],
      ['', 'ding'],
      ['', ''],
    ]);
    await consumer.close(true);
    const wrong = await record('kafka', { ...login, saslMechanism: 'sha256', saslPassword: 'sec-ret' });
    expect(wrong).toMatch(/^failed: .*[Aa]uthenticat/);
    expect(wrong).not.toContain('sec-ret');
  });
});
