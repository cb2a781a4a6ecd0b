import { ProduceAcks, Producer, type ProducerOptions, stringSerializers } from '@platformatic/kafka';
import { type Client, type Config, messageOf } from '../plugins/optional-packages.ts';
import { Connections } from './connections.ts';

type Settings = Pick<ProducerOptions<string, string, string, string>, 'bootstrapBrokers' | 'tls' | 'sasl'>;
type StringProducer = Producer<string, string, string, string>;

const connectMs = 10_000;
const retries = 5;

export function createKafkaClient(): Client {
  const producers = new Connections<Settings, StringProducer>({
    open: async (settings) =>
      new Producer({
        clientId: 'carillon',
        ...settings,
        serializers: stringSerializers,
        retries,
        connectTimeout: connectMs,
      }),
    close: async (producer) => {
      await producer.close();
    },
  });
  return {
    run: async (config, { signal, print }) => {
      const { topic = '', key = '', message = '' } = config;
      const settings = settingsOf(config);
      try {
        const messages = [{ topic, key, value: message }];
        await producers.use(settings, signal, (producer) =>
          producer.send({ messages, acks: ProduceAcks.ALL, autocreateTopics: true }),
        );
      } catch (error) {
        throw new Error([...new Set(reasonsOf(error))].join('; '));
      }
      print('Result: successfully produced the message on Kafka broker\n');
    },
  };
}

const mechanisms: Readonly<Record<string, 'SCRAM-SHA-256' | 'SCRAM-SHA-512'>> = {
  sha256: 'SCRAM-SHA-256',
  sha512: 'SCRAM-SHA-512',
};

function settingsOf(config: Config): Settings {
  const { brokerAddress = '', topic = '', saslUsername = '', saslPassword = '', saslMechanism = '' } = config;
  if (brokerAddress === '') throw new Error('brokerAddress is empty');
  if (topic === '') throw new Error('topic is empty');
  const settings: Settings = { bootstrapBrokers: brokerAddress.split(',').map((address) => address.trim()) };
  if (config.tlsEnable === 'true') settings.tls = { rejectUnauthorized: config.tlsInsecureSkipVerify !== 'true' };
  if (saslUsername !== '' && saslPassword !== '') {
    const mechanism = mechanisms[saslMechanism];
    if (mechanism === undefined) throw new Error("invalid SASL mechanism, must be 'sha256' or 'sha512'");
    settings.sasl = { mechanism, username: saslUsername, password: saslPassword };
  }
  return settings;
}

/**
 * Returns the messages of an error and of its causes. After several attempts, the error contains a separate error for
 * each attempt.
 */
function reasonsOf(error: unknown): readonly string[] {
  if (error instanceof AggregateError && error.errors.length > 0) return error.errors.flatMap(reasonsOf);
  const cause = error instanceof Error && error.cause !== undefined ? reasonsOf(error.cause) : [];
  return [messageOf(error), ...cause];
}
