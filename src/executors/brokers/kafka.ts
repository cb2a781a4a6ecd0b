import { isIP } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import {
  apiVersionsV3,
  type Broker,
  Connection,
  type ConnectionOptions,
  metadataV9,
  ProduceAcks,
  ProtocolError,
  produceV7,
  ResponseError,
} from '@platformatic/kafka';
import { version } from '../../common/version.ts';
import { systemRoots } from '../../platform/system-roots.ts';
import { type Client, type ClientCall, type Config, messageOf } from './client.ts';
import { Connections } from './connections.ts';
import { hashOfKey } from './kafka-partitioners.ts';

/*
 * The library's producer only asks the first broker that accepts a connection, and gives up if any partition of the topic
 * has no leader. So this file sends the requests itself, in versions that each broker since Kafka 2.4 supports.
 */

type Login = Pick<ConnectionOptions, 'tls' | 'sasl'>;

interface Settings extends Login {
  readonly broker: Broker;
  readonly timeoutMs: number;
}

interface Message {
  readonly topic: string;
  readonly key: Buffer;
  readonly value: Buffer;
  /** Modulo the number of partitions, this is the partition. */
  readonly hash: number;
}

/** Calls `work` with a connection to one broker of the cluster. */
type UseBroker = <Result>(
  broker: Broker,
  signal: AbortSignal,
  work: (connection: Connection) => Promise<Result>,
) => Promise<Result>;

/** Time limit for a request that stores nothing, including the connection and the login. */
const questionMs = 10_000;
const retryDelayMs = 1_000;
const defaultPort = 9092;

export function createKafkaClient(): Client {
  const connections = new Connections<Settings, Connection>({ open, close: (connection) => connection.close() });
  return {
    run: async (config, call) => {
      const { brokerAddress = '', topic = '', key = '', message: value = '', partitioner } = config;
      const brokers = brokerAddress
        .split(',')
        .filter((address) => address.trim() !== '')
        .map(readAddress);
      if (brokers.length === 0) throw new Error('brokerAddress is empty');
      if (topic === '') throw new Error('topic is empty');
      const shared = { ...loginOf(config), timeoutMs: call.timeoutMs };
      const message = { topic, key: Buffer.from(key), value: Buffer.from(value), hash: hashOfKey(key, partitioner) };
      const useBroker: UseBroker = (broker, signal, work) => connections.use({ ...shared, broker }, signal, work);
      await storeOnce(useBroker, brokers, message, call);
      call.print('Result: successfully produced the message on Kafka broker\n');
    },
  };
}

async function open({ broker: { host, port }, tls, sasl, timeoutMs }: Settings, lost: () => void): Promise<Connection> {
  const connection = new Connection('carillon', {
    ...(sasl && { sasl }),
    // Proxies choose the broker by the server name (SNI), which must not be an IP address.
    ...(tls && { tls: { ...tls, ca: systemRoots() }, tlsServerName: isIP(host) === 0 }),
    connectTimeout: questionMs,
    // Only the time limit of the job ends the wait for a slow broker or replica.
    requestTimeout: timeoutMs,
  });
  connection.on('error', lost);
  connection.on('close', lost);
  try {
    await connection.connect(host, port);
  } catch (error) {
    connection.socket?.destroy();
    throw error;
  }
  return connection;
}

/** Tries until the job's time limit, but only while the message certainly hasn't been stored. */
async function storeOnce(useBroker: UseBroker, brokers: readonly Broker[], message: Message, call: ClientCall) {
  const { signal, timeoutMs } = call;
  const { topic, key, value } = message;
  for (;;) {
    let isSent = false;
    try {
      const read = (broker: Broker) => ask(useBroker, broker, signal, (connection) => readMetadata(connection, topic));
      const { leader, partition } = findLeader(await Promise.any(brokers.map(read)), message);
      // A message for a leader whose host has vanished could never be sent again, because nobody knows its fate.
      await ask(useBroker, leader, signal, (connection) => apiVersionsV3.api.async(connection, 'carillon', version));
      await useBroker(leader, signal, (connection) => {
        isSent = true;
        call.waitsFor('the broker has not confirmed the message, but may have stored it');
        return produceV7.api.async(connection, ProduceAcks.ALL, timeoutMs, [{ topic, partition, key, value }]);
      });
      return;
    } catch (error) {
      const causes = causesOf(error);
      const reason = [...new Set(causes.map(messageOf))].join('; ');
      const mayRepeat = isSent ? causes.some(provesNotStored) : !causes.some(isPermanent);
      if (!mayRepeat) throw new Error(reason);
      call.waitsFor(reason);
    }
    await pause(retryDelayMs, undefined, { signal });
  }
}

/** Sends a request that stores nothing. If the broker doesn't respond in time, its connection is closed. */
async function ask<Result>(
  useBroker: UseBroker,
  broker: Broker,
  signal: AbortSignal,
  request: (connection: Connection) => Promise<Result>,
): Promise<Result> {
  const late = new AbortController();
  const giveUp = (): void => late.abort(new Error(`${broker.host} does not respond on port ${broker.port}`));
  const timer = setTimeout(giveUp, questionMs);
  try {
    return await useBroker(broker, AbortSignal.any([signal, late.signal]), request);
  } finally {
    clearTimeout(timer);
  }
}

function findLeader({ brokers, topics }: metadataV9.MetadataResponse, { topic, hash }: Message) {
  const [{ errorCode = 0, partitions = [] } = {}] = topics;
  if (errorCode !== 0) throw new ProtocolError(errorCode);
  const partition = hash % partitions.length;
  const { leaderId } = partitions.find(({ partitionIndex }) => partitionIndex === partition) ?? {};
  const leader = brokers.find(({ nodeId }) => nodeId === leaderId);
  if (leader === undefined) throw new Error(`partition ${partition} of the topic ${topic} has no leader`);
  return { leader: { host: leader.host, port: leader.port }, partition };
}

/** The library throws if the response has an error for any partition, even one that the message doesn't need. */
async function readMetadata(connection: Connection, topic: string): Promise<metadataV9.MetadataResponse> {
  try {
    return await metadataV9.api.async(connection, [topic], true, false);
  } catch (error) {
    if (error instanceof ResponseError) return error.response;
    throw error;
  }
}

/** For example, a wrong password or a missing permission. A timeout is temporary, whatever the library says. */
const isPermanent = (error: unknown): boolean =>
  error instanceof Error && 'canRetry' in error && error.canRetry === false && !/timed out/.test(error.message);

/** The temporary errors with which a broker refuses a message before it stores it. */
const refusals: ReadonlySet<unknown> = new Set([
  'LEADER_NOT_AVAILABLE',
  'NOT_ENOUGH_REPLICAS',
  'NOT_LEADER_OR_FOLLOWER',
  'UNKNOWN_TOPIC_OR_PARTITION',
]);

const provesNotStored = (error: unknown): boolean => error instanceof ProtocolError && refusals.has(error.apiId);

/** Reads `host`, `host:port` or `[IPv6 address]:port`. */
function readAddress(address: string): Broker {
  const [, inBrackets, name, port = defaultPort] = /^(?:\[(.+)\]|([^:]+))(?::(\d+))?$/.exec(address.trim()) ?? [];
  const host = inBrackets ?? name;
  if (host === undefined || Number(port) > 0xffff)
    throw new Error(`brokerAddress must consist of addresses such as kafka-1:9092 or [::1]:9092, separated by commas`);
  return { host, port: Number(port) };
}

const mechanisms: Readonly<Record<string, 'SCRAM-SHA-256' | 'SCRAM-SHA-512'>> = {
  sha256: 'SCRAM-SHA-256',
  sha512: 'SCRAM-SHA-512',
};

function loginOf(config: Config): Login {
  const { saslUsername = '', saslPassword = '', saslMechanism = '' } = config;
  const login: Login = {};
  if (config.tlsEnable === 'true') login.tls = { rejectUnauthorized: config.tlsInsecureSkipVerify !== 'true' };
  if (saslUsername !== '' && saslPassword !== '') {
    const mechanism = mechanisms[saslMechanism];
    if (mechanism === undefined) throw new Error("invalid SASL mechanism, must be 'sha256' or 'sha512'");
    login.sasl = { mechanism, username: saslUsername, password: saslPassword };
  }
  return login;
}

/** Returns an error and its causes. An error that only combines others is replaced by these. */
function causesOf(error: unknown): readonly unknown[] {
  if (error instanceof AggregateError && error.errors.length > 0) return error.errors.flatMap(causesOf);
  const causes = error instanceof Error && error.cause !== undefined ? causesOf(error.cause) : [];
  return [error, ...causes];
}
