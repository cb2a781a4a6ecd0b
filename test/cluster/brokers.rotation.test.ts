import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { createServer as createTlsServer } from 'node:tls';
import { connect as connectToNats } from '@nats-io/transport-node';
import { Admin, Consumer, stringDeserializers } from '@platformatic/kafka';
import { connect as connectToRabbit } from 'amqplib';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { createClientExecutors } from '../../src/executors/brokers/executor.ts';
import type { ClientKind, ExecutionResult } from '../../src/state/jobs/executors.ts';
import { record } from '../support/api/client-calls.ts';
import { freePorts } from '../support/processes/free-ports.ts';
import { needs } from '../support/processes/programs.ts';
import {
  type Broker,
  kafkaFolder,
  makeCertificate,
  rabbitProgram,
  startKafka,
  startNats,
  startNatsWithToken,
  startRabbit,
} from '../support/services/brokers.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';

const user = 'ann';
const password = 'f0und3r';

/** Runs an execution with the clients in the bundle, as an installed node does. */
async function runBundled(kind: ClientKind, config: Record<string, string>, variables = {}): Promise<ExecutionResult> {
  const program = new URL('../../dist/bundle/src/executors/brokers/runner.js', import.meta.url);
  const executor = createClientExecutors(program, { ...process.env, ...variables })[kind];
  const result = await new Promise<ExecutionResult>((ended) => {
    const request = { executionId: '1-n0', jobName: 'bell', scheduledAtMs: 0, attempt: 1, outputLimitBytes: 1_000 };
    executor.start({ ...request, config }, { output: () => undefined, ended });
  });
  await new Promise<void>((closed) => executor.close(closed));
  return result;
}

const success = { success: true, error: '' };

/** Lets a server listen until the end of the test, and returns its port. */
async function listen(server: Server): Promise<number> {
  const [port = 0] = await freePorts(1);
  await once(server.listen(port, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return port;
}

function forward(client: Socket, port = 0): Socket {
  const broker = connect(port, '127.0.0.1');
  for (const socket of [client, broker]) socket.on('error', () => undefined);
  client.pipe(broker).pipe(client);
  return broker;
}

/** Puts TLS with a private CA in front of a broker. Only `SSL_CERT_FILE` names the CA. */
async function behindTls(brokerPort: number | undefined) {
  const folder = new TemporaryFolder();
  const { certificate, key } = makeCertificate(folder);
  const serverNames = new Set<unknown>();
  const server = createTlsServer({ cert: readFileSync(certificate), key: readFileSync(key) }, (client) => {
    serverNames.add(client.servername);
    forward(client, brokerPort);
  });
  vi.stubEnv('SSL_CERT_FILE', certificate);
  onTestFinished(() => {
    vi.unstubAllEnvs();
    folder.remove();
  });
  return { port: await listen(server), serverNames };
}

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

  it('a nats job logs in with the token in its URL, and does not reveal it', async () => {
    const server = await startNatsWithToken('t0ken');
    onTestFinished(() => server.stop());
    const send = (login: string) =>
      record('nats', { url: `nats://${login}@127.0.0.1:${server.ports[0]}`, subject: 'bells', debug: 'yes' });
    const output = await send('t0ken');
    expect(output).toMatch(/successfully/);
    expect(output).not.toContain('t0ken');
    expect(await send('t0ken:')).toMatch(/^failed: .*authorization/is);
  });

  it("connects over TLS if the agent trusts the server's certificate", needs('openssl'), async () => {
    const folder = new TemporaryFolder();
    const tls = makeCertificate(folder);
    const secured = await startNats(user, password, tls);
    onTestFinished(() => secured.stop());
    const config = { url: `tls://127.0.0.1:${secured.ports[0]}`, subject: 'bells', userName: user, password };
    expect(await record('nats', config)).toMatch(/^failed: error connecting to NATS\n.*self-signed certificate/);
    for (const variable of ['NODE_EXTRA_CA_CERTS', 'SSL_CERT_FILE'])
      expect(await runBundled('nats', config, { [variable]: tls.certificate })).toMatchObject(success);
    vi.stubEnv('SSL_CERT_FILE', tls.certificate);
    onTestFinished(() => void vi.unstubAllEnvs());
    expect(await record('nats', { ...config, url: config.url.replace('tls:', 'nats:') })).toMatch(/successfully/);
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

  it('a rabbitmq job works with the client in the bundle', async () => {
    expect(await runBundled('rabbitmq', { url, 'queue.name': 'bells' })).toMatchObject(success);
  });

  it('a rabbitmq job trusts the CA in SSL_CERT_FILE', needs('openssl'), async () => {
    const { port } = await behindTls(broker.ports[0]);
    expect(await record('rabbitmq', { url: `amqps://guest:guest@127.0.0.1:${port}`, 'queue.name': 'bells' })).toBe('');
  });

  it('runs with the same exclusive queue succeed together, one after the other, and on another node', async () => {
    const config = { url, 'queue.name': 'alone', 'queue.create': 'true', 'queue.exclusive': 'true' };
    expect(await Promise.all([record('rabbitmq', config), record('rabbitmq', config)])).toEqual(['', '']);
    expect(await record('rabbitmq', config)).toBe('');
    expect(await runBundled('rabbitmq', config)).toMatchObject(success);
  });

  it("a rabbitmq job reports the broker's reason for closing the connection", async () => {
    const reason = 'INTERNAL_ERROR - Feature `transient_nonexcl_queues` is deprecated.';
    // The proxy responds to the method queue.declare (50, 10) with connection.close (10, 50), as RabbitMQ 4.3 does.
    const declaration = Buffer.from([0, 50, 0, 10]);
    const method = Buffer.from([0, 10, 0, 50, 2, 29, reason.length, ...Buffer.from(reason), ...declaration]);
    const frame = Buffer.from([1, 0, 0, 0, 0, 0, method.length, ...method, 0xce]);
    const proxy = createServer((client) => {
      const upstream = forward(client, broker.ports[0]);
      client.on('data', (bytes) => {
        if (!bytes.includes(declaration)) return;
        upstream.destroy();
        client.end(frame);
      });
    });
    const address = `amqp://guest:guest@127.0.0.1:${await listen(proxy)}`;
    expect(await record('rabbitmq', { url: address, 'queue.name': 'brief', 'queue.create': 'true' })).toContain(reason);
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

  /** Returns the number of messages in each partition of a topic. */
  async function countMessages(topic: string): Promise<readonly number[]> {
    const consumer = new Consumer({ groupId: 'counters', clientId: 'test', bootstrapBrokers: [address] });
    const offsets = await consumer.listOffsets({ topics: [topic] });
    await consumer.close(true);
    return (offsets.get(topic) ?? []).map(Number);
  }

  it.each([
    ['dkron', 'a', (2 ** 32 - 0xe40c292c) % 6],
    ['java', 'foobar', (-790332482 & 0x7fffffff) % 6],
    ['default', 'foobar', (-790332482 >>> 0) % 6],
  ])('the client in the bundle chooses the partition with the partitioner %s', async (partitioner, key, partition) => {
    const admin = new Admin({ clientId: 'test', bootstrapBrokers: [address] });
    await admin.createTopics({ topics: [partitioner], partitions: 6, replicas: 1 });
    await admin.close();
    const config = { brokerAddress: address, topic: partitioner, key, partitioner };
    expect(await runBundled('kafka', config)).toMatchObject(success);
    expect((await countMessages(partitioner)).indexOf(1)).toBe(partition);
  });

  it('a kafka job stores one message if the broker stalls for 40 s', { timeout: 60_000 }, async () => {
    const config = { brokerAddress: address, topic: 'stalled', timeout: '120' };
    await record('kafka', config);
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'], shouldAdvanceTime: true });
    onTestFinished(() => void vi.useRealTimers());
    const channel = 'tracing:plt:kafka:producer:sends:start';
    const stall = (): void => {
      unsubscribe(channel, stall);
      broker.signal('SIGSTOP');
      setImmediate(async () => {
        await vi.advanceTimersByTimeAsync(40_000);
        broker.signal('SIGCONT');
      });
    };
    subscribe(channel, stall);
    expect(await record('kafka', config)).toMatch(/successfully/);
    expect(await countMessages('stalled')).toEqual([2]);
  });

  it('a kafka job sends the server name, and trusts the CA in SSL_CERT_FILE', needs('openssl'), async () => {
    const { port, serverNames } = await behindTls(broker.ports[0]);
    const result = await record('kafka', {
      brokerAddress: `localhost:${port}`,
      topic: 'bells',
      tlsEnable: 'true',
      timeout: '3',
    });
    expect([...serverNames]).toEqual(['localhost']);
    expect(result).not.toContain('certificate');
  });
});
