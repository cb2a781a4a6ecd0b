import { type ChildProcess, execFile, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { homedir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { freePorts } from '../processes/free-ports.ts';
import { TemporaryFolder } from '../temporary-folder.ts';

/** A third-party server that a test has started on loopback. Its data is in a temporary folder. */
export interface Broker {
  readonly ports: readonly number[];
  /** Sends a signal to its processes. */
  signal(name: NodeJS.Signals): void;
  stop(): Promise<void>;
}

interface Start {
  readonly command: string;
  readonly args: readonly string[];
  readonly environment?: Readonly<Record<string, string>>;
  /** Matches the output that the server prints when it is ready. */
  readonly ready: RegExp;
  /** Time limit for the start in milliseconds. */
  readonly limitMs?: number;
}

/** `.ci/install` installs Kafka here, with Maven. */
export const kafkaFolder = path.join(homedir(), '.cache/carillon/kafka');
export const rabbitProgram = '/usr/lib/rabbitmq/bin/rabbitmq-server';

/** Starts a server and waits until it is ready. Throws if it exits or needs too long. */
export async function start(
  folder: TemporaryFolder,
  { command, args, environment, ready, limitMs = 120_000 }: Start,
): Promise<ChildProcess> {
  const child = spawn(command, args, {
    cwd: folder.path,
    env: { PATH: process.env.PATH, HOME: folder.path, ...environment },
    stdio: ['ignore', 'pipe', 'pipe'],
    // Some servers are started by a script. With a separate process group, `end` can kill both.
    detached: true,
  });
  let printed = '';
  const isReady = new Promise<void>((resolve, reject) => {
    const read = (chunk: Buffer): void => {
      printed = (printed + chunk.toString()).slice(-20_000);
      if (ready.test(printed)) resolve();
    };
    child.stdout.on('data', read);
    child.stderr.on('data', read);
    child.once('error', reject);
    child.once('exit', (code) => reject(new Error(`${command} exited with ${code}:\n${printed}`)));
    setTimeout(() => reject(new Error(`${command} was not ready in time:\n${printed}`)), limitMs).unref();
  });
  try {
    await isReady;
  } catch (error) {
    await end(child);
    throw error;
  }
  return child;
}

export async function end(child: ChildProcess): Promise<void> {
  if (child.pid === undefined || child.exitCode !== null || child.signalCode !== null) return;
  const ended = once(child, 'exit');
  process.kill(-child.pid, 'SIGKILL');
  await ended;
}

const broker = (ports: readonly number[], folder: TemporaryFolder, ...children: readonly ChildProcess[]): Broker => ({
  ports,
  signal: (name) => {
    for (const child of children) child.kill(name);
  },
  stop: async () => {
    for (const child of children) await end(child);
    folder.remove();
  },
});

/** Paths of a self-signed certificate for 127.0.0.1 and localhost, and of its private key. */
export interface Certificate {
  readonly certificate: string;
  readonly key: string;
}

export function makeCertificate(folder: TemporaryFolder): Certificate {
  const [certificate, key] = ['certificate.pem', 'key.pem'].map((name) => path.join(folder.path, name));
  const subject = ['-subj', '/CN=127.0.0.1', '-addext', 'subjectAltName=IP:127.0.0.1,DNS:localhost'];
  const kind = ['-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1', '-nodes', '-days', '2'];
  const files = ['-out', certificate ?? '', '-keyout', key ?? ''];
  const { status, stderr } = spawnSync('openssl', ['req', ...kind, ...subject, ...files], { encoding: 'utf8' });
  if (status !== 0) throw new Error(`openssl could not create a certificate: ${stderr}`);
  return { certificate: certificate ?? '', key: key ?? '' };
}

/** Starts a NATS server. `user` may publish to all subjects except `closed`. */
export async function startNats(user: string, password: string, tls?: Certificate): Promise<Broker> {
  const folder = new TemporaryFolder();
  const ports = await freePorts(1);
  const secured = tls === undefined ? [] : ['--tls', '--tlscert', tls.certificate, '--tlskey', tls.key];
  const permissions = '{ publish: { deny: "closed" } }';
  folder.write(
    'nats.conf',
    `authorization { users = [{ user: "${user}", password: "${password}", permissions: ${permissions} }] }\n`,
  );
  const child = await start(folder, {
    command: 'nats-server',
    args: ['-a', '127.0.0.1', '-p', String(ports[0]), '-c', 'nats.conf', ...secured],
    ready: /Server is ready/,
  });
  return broker(ports, folder, child);
}

export async function startNatsWithToken(token: string): Promise<Broker> {
  const folder = new TemporaryFolder();
  const ports = await freePorts(1);
  const args = ['-a', '127.0.0.1', '-p', String(ports[0]), '--auth', token];
  return broker(ports, folder, await start(folder, { command: 'nats-server', args, ready: /Server is ready/ }));
}

export interface Rabbit extends Broker {
  /** Runs `rabbitmqctl`. */
  control(...args: readonly string[]): Promise<unknown>;
}

/**
 * Starts RabbitMQ, and separately Erlang's port mapper. RabbitMQ would start the port mapper itself, but leave it
 * running at the end.
 */
export async function startRabbit(): Promise<Rabbit> {
  const folder = new TemporaryFolder();
  const ports = await freePorts(3);
  const [port = 0, mapperPort = 0, distributionPort = 0] = ports;
  const mapper = spawn('epmd', ['-port', String(mapperPort), '-address', '127.0.0.1'], {
    stdio: 'ignore',
    detached: true,
  });
  folder.write('rabbitmq.conf', `listeners.tcp.1 = 127.0.0.1:${port}\nlog.console = true\nlog.file = false\n`);
  folder.write('enabled_plugins', '[].');
  const node = { ERL_EPMD_PORT: String(mapperPort), RABBITMQ_NODENAME: `bells${process.pid}@localhost` };
  const child = await start(folder, {
    command: rabbitProgram,
    args: [],
    environment: {
      ...node,
      RABBITMQ_DIST_PORT: String(distributionPort),
      RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS: '-kernel inet_dist_use_interface {127,0,0,1}',
      RABBITMQ_CONFIG_FILE: `${folder.path}/rabbitmq.conf`,
      RABBITMQ_ENABLED_PLUGINS_FILE: `${folder.path}/enabled_plugins`,
      RABBITMQ_MNESIA_BASE: `${folder.path}/data`,
      RABBITMQ_LOG_BASE: `${folder.path}/log`,
      RABBITMQ_LOGS: '-',
    },
    ready: /Server startup complete|completed with \d+ plugins/,
  });
  const env = { PATH: process.env.PATH, HOME: folder.path, LANG: 'C.UTF-8', ...node };
  const controller = path.join(path.dirname(rabbitProgram), 'rabbitmqctl');
  return {
    ...broker(ports, folder, child, mapper),
    control: (...args) => promisify(execFile)(controller, args, { env }),
  };
}

/** Starts Kafka. Clients of its second port have to log in as `user`, with either of Kafka's SCRAM mechanisms. */
export async function startKafka(user: string, password: string): Promise<Broker> {
  const folder = new TemporaryFolder();
  const ports = await freePorts(3);
  const [port = 0, securePort = 0, controllerPort = 0] = ports;
  folder.write(
    'server.properties',
    `process.roles=broker,controller
node.id=1
controller.quorum.voters=1@127.0.0.1:${controllerPort}
listeners=PLAINTEXT://127.0.0.1:${port},SASL_PLAINTEXT://127.0.0.1:${securePort},CONTROLLER://127.0.0.1:${controllerPort}
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT
controller.listener.names=CONTROLLER
inter.broker.listener.name=PLAINTEXT
sasl.enabled.mechanisms=SCRAM-SHA-256,SCRAM-SHA-512
listener.name.sasl_plaintext.scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
listener.name.sasl_plaintext.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
log.dirs=${folder.path}/data
num.partitions=1
offsets.topic.replication.factor=1
offsets.topic.num.partitions=1
group.initial.rebalance.delay.ms=0
`,
  );
  const scram = ['256', '512'].flatMap((bits) => [
    '--add-scram',
    `SCRAM-SHA-${bits}=[name=${user},password=${password}]`,
  ]);
  return broker(ports, folder, await runKafka(folder, scram));
}

/** Adds the broker with the ID 2 to the cluster of `first`. */
export async function startSecondKafka(first: Broker): Promise<Broker> {
  const folder = new TemporaryFolder();
  const ports = await freePorts(1);
  folder.write(
    'server.properties',
    `process.roles=broker
node.id=2
controller.quorum.voters=1@127.0.0.1:${first.ports[2]}
listeners=PLAINTEXT://127.0.0.1:${ports[0]}
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT
controller.listener.names=CONTROLLER
log.dirs=${folder.path}/data
`,
  );
  return broker(ports, folder, await runKafka(folder, []));
}

async function runKafka(folder: TemporaryFolder, formatArgs: readonly string[]): Promise<ChildProcess> {
  const java = ['-XX:TieredStopAtLevel=1', '-Xmx256m', '-cp', `${kafkaFolder}/*`];
  const format = ['kafka.tools.StorageTool', 'format', '-t', 'MkU3OEVBNTcwNTJENDM2Qg', '-c', 'server.properties'];
  const formatted = spawnSync('java', [...java, ...format, ...formatArgs], { cwd: folder.path, encoding: 'utf8' });
  if (formatted.status !== 0)
    throw new Error(`Kafka's storage could not be formatted: ${formatted.stdout}${formatted.stderr}`);
  return start(folder, {
    command: 'java',
    args: [...java, 'kafka.Kafka', 'server.properties'],
    ready: /Kafka Server started/,
  });
}
