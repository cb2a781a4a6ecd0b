import { type ChannelModel, connect, type Message } from 'amqplib';
import { decodeBase64 } from '../../encoding/bytes.ts';
import { parseGoBool, quoteAsGo } from '../../encoding/go-text.ts';
import type { Client, Config } from '../plugins/optional-packages.ts';
import { Connections } from './connections.ts';

interface Settings {
  readonly url: string;
  /**
   * A different number for each execution with an exclusive queue, and 0 for all executions without one. Only
   * executions with the same settings share a connection, so an execution with an exclusive queue gets its own. This is
   * necessary because only the connection that has created such a queue can use it.
   */
  readonly exclusiveUse: number;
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
  let exclusiveUses = 0;
  const connections = new Connections<Settings, ChannelModel>({
    open: async ({ url }, lost) => {
      const connection = await connect(url, { timeout: connectMs, clientProperties: { connection_name: 'carillon' } });
      connection.on('error', lost);
      connection.on('close', lost);
      return connection;
    },
    close: (connection) => connection.close(),
  });
  return {
    run: async (config, { signal }) => {
      const publishing = readConfig(config);
      const isExclusive = isCreated(config) && isTrue(config['queue.exclusive']);
      if (isExclusive) exclusiveUses += 1;
      const settings = { url: config.url ?? '', exclusiveUse: isExclusive ? exclusiveUses : 0 };
      await connections.use(settings, signal, (connection) => publish(connection, config, publishing));
    },
  };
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

async function publish(connection: ChannelModel, config: Config, publishing: Publishing): Promise<void> {
  const { 'queue.name': queue = '', exchange = '' } = config;
  const { body, contentType, messageId, deliveryMode } = publishing;
  const channel = await connection.createConfirmChannel();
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
    throw refusal ?? error;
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
