import { type Channel, type ChannelModel, connect, type Message } from 'amqplib';
import { decodeBase64 } from '../../encoding/bytes.ts';
import { isGoTrue, quoteAsGo } from '../../encoding/go-text.ts';
import { systemRoots } from '../../platform/system-roots.ts';
import { DURABLE_IF_NEW } from '../../state/jobs/definition/broker-config.ts';
import type { Client, ClientCall, Config } from './client.ts';
import { Connections, rejectionBy } from './connections.ts';

/** Only attempts with the same settings share a connection. */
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
  /** Settles when the broker reads from the connection again. */
  unblocked: Promise<void>;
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

/** A broker that lacks memory or disk space reads nothing from a connection that has published a message. */
interface Alarm {
  readonly reason: string;
  readonly ended: Promise<void>;
}

export function createRabbitClient(): Client {
  /** By the URL of the broker. */
  const alarms = new Map<string, Alarm>();
  const connections = new Connections<Settings, Connection>({
    open: async ({ url }, lost) => {
      const ca = /^amqps:/i.test(url) ? systemRoots() : undefined;
      const model = await connect(url, { timeout: connectMs, ca, clientProperties: { connection_name: 'carillon' } });
      // Each attempt that uses the connection adds a listener.
      model.setMaxListeners(0);
      const connection: Connection = { model, failure: null, unblocked: Promise.resolve() };
      const end = (error?: Error): void => {
        connection.failure ??= error ?? null;
        lost();
      };
      model.on('error', end);
      model.on('close', end);
      model.on('blocked', (reason) => {
        connection.unblocked = endOfBlock(model).then(() => void alarms.delete(url));
        alarms.set(url, { reason: `RabbitMQ has an alarm (${reason})`, ended: connection.unblocked });
      });
      return connection;
    },
    // Only a blocked connection learns when the alarm ends.
    close: ({ model, unblocked }) => unblocked.then(() => model.close()),
    closesAfterUse: ({ exclusiveQueue }) => exclusiveQueue !== '',
  });
  return {
    run: async (config, call) => {
      const publishing = readConfig(config);
      const settings = settingsOf(config);
      // A message that is published during an alarm arrives afterwards, even if its run has failed long before.
      for (let alarm = alarms.get(settings.url); alarm !== undefined; alarm = alarms.get(settings.url)) {
        call.waitsFor(`${alarm.reason}, so the message was not sent`);
        await Promise.race([alarm.ended, rejectionBy(call.signal)]);
        call.waitsFor('RabbitMQ does not respond after its alarm');
      }
      await connections.use(settings, call.signal, (connection) =>
        publishWatched(connection, config, publishing, call),
      );
    },
  };
}

function endOfBlock(model: ChannelModel): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      model.off('unblocked', end).off('close', end);
      resolve();
    };
    model.on('unblocked', end).on('close', end);
  });
}

/** The broker only reports an alarm after it has got a message, which can't be taken back. */
async function publishWatched(connection: Connection, config: Config, publishing: Publishing, call: ClientCall) {
  const report = (reason: string): void =>
    call.waitsFor(`RabbitMQ has an alarm (${reason}), and may store the message when that ends`);
  connection.model.on('blocked', report);
  try {
    await publish(connection, config, publishing, call.signal);
  } finally {
    connection.model.off('blocked', report);
  }
}

function settingsOf(config: Config): Settings {
  const { url = '', 'queue.name': queue = '' } = config;
  const isExclusive = isCreated(config) && isGoTrue(config['queue.exclusive']);
  const createsTransientQueue = isCreated(config) && !isExclusive && !isDurable(config);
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

async function publish(
  connection: Connection,
  config: Config,
  publishing: Publishing,
  signal: AbortSignal,
): Promise<void> {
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
    if (await needsDeclaration(connection, config)) {
      await channel.assertQueue(queue, {
        durable: isDurable(config),
        autoDelete: isGoTrue(config['queue.auto_delete']),
        exclusive: isGoTrue(config['queue.exclusive']),
      });
    }
    // If another attempt has met an alarm on this connection, this one may have timed out meanwhile.
    signal.throwIfAborted();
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

const isDurable = ({ 'queue.durable': durable }: Config): boolean => durable === DURABLE_IF_NEW || isGoTrue(durable);

/** The broker refuses a durable declaration of a queue that exists, and isn't durable. */
async function needsDeclaration({ model }: Connection, config: Config): Promise<boolean> {
  if (!isCreated(config)) return false;
  if (config['queue.durable'] !== DURABLE_IF_NEW) return true;
  return !(await hasQueue(await model.createChannel(), config['queue.name'] ?? ''));
}

/** Closes the channel. If the queue doesn't exist, the broker does so. */
async function hasQueue(channel: Channel, queue: string): Promise<boolean> {
  channel.on('error', () => undefined);
  try {
    await channel.checkQueue(queue);
  } catch {
    return false;
  }
  await channel.close();
  return true;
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
