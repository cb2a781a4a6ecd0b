import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { networkInterfaces } from 'node:os';
import { createServer as createTlsServer } from 'node:tls';
import { connect as connectToNats } from '@nats-io/transport-node';
import { Admin, Consumer, stringDeserializers } from '@platformatic/kafka';
import { connect as connectToRabbit } from 'amqplib';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { createClientExecutors } from '../../src/executors/brokers/executor.ts';
import { withBrokerDefaults } from '../../src/state/jobs/definition/broker-config.ts';
import type { ClientKind, ExecutorResult } from '../../src/state/jobs/executors.ts';
import { record } from '../support/api/client-calls.ts';
import { freePorts } from '../support/processes/free-ports.ts';
import { needs, needsFeature } from '../support/processes/programs.ts';
import {
  type Broker,
  kafkaFolder,
  makeCertificate,
  type Rabbit,
  rabbitProgram,
  startKafka,
  startNats,
  startNatsWithToken,
  startRabbit,
  startSecondKafka,
} from '../support/services/brokers.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';

const user = 'ann';
const password = 'f0und3r';

/** Runs an attempt with the clients in the bundle, as an installed node does. */
async function runBundled(kind: ClientKind, config: Record<string, string>, variables = {}): Promise<ExecutorResult> {
  const program = new URL('../../dist/bundle/src/executors/brokers/runner.js', import.meta.url);
  const executor = createClientExecutors(program, { ...process.env, ...variables })[kind];
  const result = await new Promise<ExecutorResult>((ended) => {
    const request = { executionId: '1-n0', jobName: 'bell', scheduledAtMs: 0, attempt: 1, outputLimitBytes: 1_000 };
    executor.start({ ...request, config }, { output: () => undefined, ended });
  });
  await new Promise<void>((closed) => executor.close(closed));
  return result;
}

/** Runs an attempt with the settings that a server would send. */
const recordWithDefaults = (executor: ClientKind, executorConfig: Record<string, string>): Promise<string> =>
  record(executor, withBrokerDefaults({ executor, executorConfig }).executorConfig);

const success = { success: true, error: '' };

/** Lets a server listen until the end of the test, and returns its port. */
async function listen(server: Server, host = '127.0.0.1'): Promise<number> {
  const [port = 0] = await freePorts(1);
  await once(server.listen(port, host), 'listening');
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
  let broker: Rabbit;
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

  async function countMessages(queue: string): Promise<number> {
    const connection = await connectToRabbit(url);
    const { messageCount } = await (await connection.createChannel()).checkQueue(queue);
    await connection.close();
    return messageCount;
  }

  it('by default, a job uses an existing queue that is not durable', async () => {
    const config = { url, 'queue.name': 'transient', 'queue.create': 'true' };
    expect(await recordWithDefaults('rabbitmq', { ...config, 'queue.durable': 'false' })).toBe('');
    expect(await recordWithDefaults('rabbitmq', config)).toBe('');
    expect(await countMessages('transient')).toBe(2);
  });

  it('during a memory alarm, runs name it, and only the first one publishes', { timeout: 120_000 }, async () => {
    const config = { url, 'queue.name': 'alarmed', 'queue.create': 'true' };
    expect(await recordWithDefaults('rabbitmq', config)).toBe('');
    await broker.control('set_vm_memory_high_watermark', '0');
    const send = () => recordWithDefaults('rabbitmq', { ...config, timeout: '2' });
    expect(await send()).toMatch(/^failed: .*alarm \(low on memory\), and may store the message/);
    for (const _ of [2, 3]) expect(await send()).toMatch(/^failed: .*low on memory\), so the message was not sent/);
    const patient = recordWithDefaults('rabbitmq', { ...config, timeout: '100' });
    await broker.control('set_vm_memory_high_watermark', '0.4');
    expect(await patient).toBe('');
    expect(await countMessages('alarmed')).toBe(3);
  });

  it('by default, a new queue and its message survive a restart of the broker', { timeout: 120_000 }, async () => {
    expect(await recordWithDefaults('rabbitmq', { url, 'queue.name': 'lasting', 'queue.create': 'true' })).toBe('');
    for (const command of ['stop_app', 'start_app']) await broker.control(command);
    expect(await countMessages('lasting')).toBe(1);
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
    const config = { brokerAddress: `127.0.0.1:1,${address}`, topic: 'bells' };
    expect(await record('kafka', { ...config, key: 'tenor', message: 'dong' })).toBe(done);
    const login = { brokerAddress: secure, topic: 'bells', saslUsername: user, saslPassword: password };
    expect(await record('kafka', { ...login, saslMechanism: 'sha256', message: 'ding' })).toBe(done);
    expect(await record('kafka', { ...login, saslMechanism: 'sha512' })).toBe(done);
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
    const channel = 'tracing:plt:kafka:connections:api:start';
    const stall = (request: unknown): void => {
      const isProduce = (request as { readonly apiKey: number }).apiKey === 0;
      if (!isProduce) return;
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

  it('a kafka job uses the second address if the first one never responds', async () => {
    const silent = await listen(createServer((client) => client.on('error', () => undefined).resume()));
    const config = { brokerAddress: `127.0.0.1:${silent},${address}`, topic: 'second' };
    expect(await record('kafka', config)).toMatch(/successfully/);
    expect(await countMessages('second')).toEqual([1]);
  });

  const hasIpv6 = Object.values(networkInterfaces()).some((all) => all?.some(({ address }) => address === '::1'));

  it('a kafka job connects to an IPv6 address', needsFeature('IPv6 on loopback', hasIpv6), async () => {
    const port = await listen(
      createServer((client) => forward(client, broker.ports[0])),
      '::1',
    );
    expect(await record('kafka', { brokerAddress: `[::1]:${port}`, topic: 'bells' })).toMatch(/successfully/);
  });

  it('a kafka job that reaches no broker says why, when its time is over', async () => {
    const [port] = await freePorts(1);
    const config = { brokerAddress: `127.0.0.1:${port}`, topic: 'bells', timeout: '1' };
    expect(await record('kafka', config)).toMatch(/^failed: no success within 1 s: .*ECONNREFUSED/);
  });

  it.each(['SIGSTOP', 'SIGKILL'] as const)(
    'kafka jobs go on after a broker gets %s',
    { timeout: 240_000 },
    async (signal) => {
      const second = await startSecondKafka(broker);
      onTestFinished(() => second.stop());
      const admin = new Admin({ clientId: 'test', bootstrapBrokers: [address] });
      const create = (topic: string, replicas: readonly number[][], inSync = '1') =>
        admin.createTopics({
          topics: [topic],
          partitions: -1,
          replicas: -1,
          assignments: replicas.map((brokers, partition) => ({ partition, brokers })),
          configs: [{ name: 'min.insync.replicas', value: inSync }],
        });
      const [moved, halved, strict] = [`moved-${signal}`, `halved-${signal}`, `strict-${signal}`];
      await create(moved, [[2, 1]]);
      await create(halved, [[1], [2]]);
      await create(strict, [[1, 2]], '2');
      await admin.close();
      const send = (topic: string, key: string, timeout: string) =>
        recordWithDefaults('kafka', { brokerAddress: `127.0.0.1:${second.ports[0]},${address}`, topic, key, timeout });
      expect(await send(moved, 'a', '60')).toMatch(/successfully/);

      second.signal(signal);
      expect(await send(moved, 'a', '60')).toMatch(/successfully/);
      expect(await countMessages(moved)).toEqual([2]);
      // With Dkron's partitioner, the key `a` is in the first of two partitions, and `b` in the second.
      expect(await send(halved, 'a', '60')).toMatch(/successfully/);
      expect(await send(halved, 'b', '3')).toMatch(/^failed: .*partition 1 of the topic .* has no leader/);
      // The broker only refuses this if the client asks for the confirmation of all replicas.
      expect(await send(strict, 'a', '3')).toMatch(/^failed: .*fewer in-sync replicas/);
    },
  );
});
