import { type ChannelModel, connect, type Message } from 'amqplib';
import { decodeBase64 } from '../../encoding/bytes.ts';
import { parseGoBool, quoteAsGo } from '../../encoding/go-text.ts';
import { systemRoots } from '../../platform/system-roots.ts';
import type { Client, Config } from './client.ts';
import { Connections } from './connections.ts';

/** Only executions with the same settings share a connection. */
interface Settings {
  readonly url: string;
  /** The name of an exclusive queue, which only the connection that has created it can use. Otherwise empty. */
  readonly exclusiveQueue: string;
  /** RabbitMQ 4.3 refuses to create such a queue by closing the whole connection, which must not fail other jobs. */
  readonly createsTransientQueue: boolean;
}

interface Connection {
  readonly model: ChannelModel;
  /** Why the connection has ended. Pending calls only report that their channel has ended. */
  failure: Error | null;
}

interface Publishing {
  readonly body: Buffer;
  readonly contentType: string;
  /** If `messageId` is empty or `deliveryMode` is 0, the message is sent without this property. */
  readonly messageId: string;
  readonly deliveryMode: number;
}

/** The fields of a message that the server has returned. The types of amqplib don't declare them. */
interface ReturnedFields {
  readonly replyText: string;
  readonly exchange: string;
  readonly routingKey: string;
}

const connectMs = 10_000;

export function createRabbitClient(): Client {
  const connections = new Connections<Settings, Connection>({
    open: async ({ url }, lost) => {
      const ca = /^amqps:/i.test(url) ? systemRoots() : undefined;
      const model = await connect(url, { timeout: connectMs, ca, clientProperties: { connection_name: 'carillon' } });
      const connection: Connection = { model, failure: null };
      const end = (error?: Error): void => {
        connection.failure ??= error ?? null;
        lost();
      };
      model.on('error', end);
      model.on('close', end);
      return connection;
    },
    close: ({ model }) => model.close(),
    closesAfterUse: ({ exclusiveQueue }) => exclusiveQueue !== '',
  });
  return {
    run: async (config, { signal }) => {
      const publishing = readConfig(config);
      await connections.use(settingsOf(config), signal, (connection) => publish(connection, config, publishing));
    },
  };
}

function settingsOf(config: Config): Settings {
  const { url = '', 'queue.name': queue = '' } = config;
  const isExclusive = isCreated(config) && isTrue(config['queue.exclusive']);
  const createsTransientQueue = isCreated(config) && !isExclusive && !isTrue(config['queue.durable']);
  return { url, exclusiveQueue: isExclusive ? queue : '', createsTransientQueue };
}

function readConfig(config: Config): Publishing {
  if ((config.url ?? '') === '') throw new Error('RabbitMQ url is empty');
  if ((config['queue.name'] ?? '') === '') throw new Error('RabbitMQ queue name is empty');
  const { 'message.body': body = '', 'message.base64Body': encoded } = config;
  if (body !== '' && (encoded ?? '') !== '') {
    throw new Error('RabbitMQ message.body and message.base64Body are both set');
  }
  const contentType = config['message.content_type'] ?? '';
  return {
    body: encoded === undefined ? Buffer.from(body) : decode(encoded),
    contentType: contentType === '' ? 'text/plain' : contentType,
    messageId: config['message.messageId'] ?? '',
    deliveryMode: deliveryModeOf(config['message.delivery_mode'] ?? ''),
  };
}

async function publish(connection: Connection, config: Config, publishing: Publishing): Promise<void> {
  const { 'queue.name': queue = '', exchange = '' } = config;
  const { body, contentType, messageId, deliveryMode } = publishing;
  const channel = await connection.model.createConfirmChannel();
  // If the server refuses an operation, it closes the channel. Pending calls then only report that the channel is
  // closed. The reason is only in the `error` event.
  let refusal: Error | null = null;
  channel.on('error', (error) => {
    refusal = error;
  });
  // If a message can't be routed to any queue, the server returns it but still confirms it.
  let returned: string | null = null;
  channel.on('return', ({ fields }: Message) => {
    const { replyText, exchange: by, routingKey } = fields as unknown as ReturnedFields;
    const from = by === '' ? 'the default exchange' : `exchange ${JSON.stringify(by)}`;
    returned = `${replyText}: ${from} has no queue for the routing key ${JSON.stringify(routingKey)}`;
  });
  try {
    if (isCreated(config)) {
      await channel.assertQueue(queue, {
        durable: isTrue(config['queue.durable']),
        autoDelete: isTrue(config['queue.auto_delete']),
        exclusive: isTrue(config['queue.exclusive']),
      });
    }
    channel.publish(exchange, queue, body, {
      mandatory: true,
      contentType,
      ...(messageId === '' ? {} : { messageId }),
      ...(deliveryMode === 0 ? {} : { deliveryMode }),
    });
    await channel.waitForConfirms();
    await channel.close();
  } catch (error) {
    throw refusal ?? connection.failure ?? error;
  }
  if (returned !== null) throw new Error(returned);
}

/** True if the queue must be created. As in Dkron, any value of `queue.create` except "false" counts as true. */
const isCreated = ({ 'queue.create': create }: Config): boolean => create !== undefined && create !== 'false';

function isTrue(text = ''): boolean {
  const parsed = parseGoBool(text);
  return parsed.ok && parsed.value;
}

function decode(encoded: string): Buffer {
  const decoded = decodeBase64(encoded);
  if (!decoded.ok) throw new Error(decoded.error);
  return Buffer.from(decoded.bytes);
}

/** Parses the delivery mode like Go's strconv.ParseUint with 8 bits, with the same error messages. */
function deliveryModeOf(text: string): number {
  if (text === '') return 0;
  const value = /^[0-9]+$/.test(text) ? Number(text) : null;
  if (value !== null && value < 256) return value;
  const why = value === null ? 'invalid syntax' : 'value out of range';
  throw new Error(`strconv.ParseUint: parsing ${quoteAsGo(text)}: ${why}`);
}
