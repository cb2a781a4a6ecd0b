import { isIP } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { ProduceAcks, Producer, type ProducerOptions, ProtocolError, stringSerializers } from '@platformatic/kafka';
import { systemRoots } from '../../platform/system-roots.ts';
import { type Client, type Config, messageOf } from './client.ts';
import { Connections } from './connections.ts';
import { hashOfKey } from './kafka-partitioners.ts';

type Options = ProducerOptions<string, string, string, string>;
type Settings = Pick<Options, 'bootstrapBrokers' | 'tls' | 'tlsServerName' | 'sasl'>;
type StringProducer = Producer<string, string, string, string>;

interface Message {
  readonly topic: string;
  readonly key: string;
  readonly value: string;
  /** The client takes it modulo the number of partitions. */
  readonly partition: number;
}

const connectMs = 10_000;
const retries = 5;
const retryDelayMs = 1_000;

export function createKafkaClient(): Client {
  const producers = new Connections<Settings & { readonly timeoutMs: number }, StringProducer>({
    open: async ({ timeoutMs, tls, ...settings }) =>
      new Producer({
        clientId: 'carillon',
        ...settings,
        ...(tls && { tls: { ...tls, ca: systemRoots() } }),
        serializers: stringSerializers,
        // The client would also repeat a request that the broker may have stored.
        retries: 0,
        repeatOnStaleMetadata: false,
        connectTimeout: connectMs,
        // Only the time limit of the job ends the wait for a slow broker or replica.
        timeout: timeoutMs,
        requestTimeout: timeoutMs,
      }),
    close: async (producer) => {
      await producer.close();
    },
  });
  return {
    run: async (config, { signal, timeoutMs, print }) => {
      const { topic = '', key = '', message: value = '', partitioner } = config;
      const settings = { ...settingsOf(config), timeoutMs };
      const message = { topic, key, value, partition: hashOfKey(key, partitioner) };
      try {
        await producers.use(settings, signal, (producer) => sendOnce(producer, message, signal));
      } catch (error) {
        throw new Error([...new Set(causesOf(error).map(messageOf))].join('; '));
      }
      print('Result: successfully produced the message on Kafka broker\n');
    },
  };
}

/** Only tries again if the message certainly hasn't been stored. */
async function sendOnce(producer: StringProducer, message: Message, signal: AbortSignal): Promise<void> {
  for (let attempt = 0; ; attempt += 1) {
    let mayBeSent = false;
    try {
      await producer.metadata({ topics: [message.topic], autocreateTopics: true, forceUpdate: attempt > 0 });
      signal.throwIfAborted();
      mayBeSent = true;
      await producer.send({ messages: [message], acks: ProduceAcks.ALL, autocreateTopics: true });
      return;
    } catch (error) {
      const causes = causesOf(error);
      const mayRepeat = mayBeSent ? causes.some(provesNotStored) : !causes.some(isPermanent);
      if (!mayRepeat || attempt === retries) throw error;
    }
    await pause(retryDelayMs, undefined, { signal });
  }
}

/** A topic stays unknown for a moment while the broker creates it. */
const isPermanent = (error: unknown): boolean =>
  error instanceof Error &&
  'canRetry' in error &&
  error.canRetry === false &&
  !error.message.startsWith('Unknown topic');

/** The temporary errors with which a broker refuses a message before it stores it. */
const refusals: ReadonlySet<unknown> = new Set([
  'LEADER_NOT_AVAILABLE',
  'NOT_ENOUGH_REPLICAS',
  'NOT_LEADER_OR_FOLLOWER',
  'UNKNOWN_TOPIC_OR_PARTITION',
]);

const provesNotStored = (error: unknown): boolean =>
  error instanceof ProtocolError
    ? refusals.has(error.apiId)
    : /^Connection to \S+ (?:failed|timed out)/.test(messageOf(error));

const mechanisms: Readonly<Record<string, 'SCRAM-SHA-256' | 'SCRAM-SHA-512'>> = {
  sha256: 'SCRAM-SHA-256',
  sha512: 'SCRAM-SHA-512',
};

function settingsOf(config: Config): Settings {
  const { brokerAddress = '', topic = '', saslUsername = '', saslPassword = '', saslMechanism = '' } = config;
  if (brokerAddress === '') throw new Error('brokerAddress is empty');
  if (topic === '') throw new Error('topic is empty');
  const settings: Settings = { bootstrapBrokers: brokerAddress.split(',').map((address) => address.trim()) };
  if (config.tlsEnable === 'true') {
    settings.tls = { rejectUnauthorized: config.tlsInsecureSkipVerify !== 'true' };
    // Proxies choose the broker by the server name (SNI), which must not be an IP address.
    settings.tlsServerName = !brokerAddress.split(',').some(isIpAndPort);
  }
  if (saslUsername !== '' && saslPassword !== '') {
    const mechanism = mechanisms[saslMechanism];
    if (mechanism === undefined) throw new Error("invalid SASL mechanism, must be 'sha256' or 'sha512'");
    settings.sasl = { mechanism, username: saslUsername, password: saslPassword };
  }
  return settings;
}

const isIpAndPort = (address: string): boolean => isIP(address.trim().replace(/^\[|\]?:\d+$/g, '')) !== 0;

/** Returns an error and its causes. An error that only combines others is replaced by these. */
function causesOf(error: unknown): readonly unknown[] {
  if (error instanceof AggregateError && error.errors.length > 0) return error.errors.flatMap(causesOf);
  const causes = error instanceof Error && error.cause !== undefined ? causesOf(error.cause) : [];
  return [error, ...causes];
}
