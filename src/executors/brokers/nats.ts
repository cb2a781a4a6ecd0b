import { isIP } from 'node:net';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { checkServerIdentity, type PeerCertificate } from 'node:tls';
import { connect, type NatsConnection, PermissionViolationError } from '@nats-io/transport-node';
import { type Client, type Config, messageOf } from '../plugins/optional-packages.ts';
import { Connections } from './connections.ts';

interface Settings {
  readonly servers: string[];
  readonly user?: string;
  readonly pass?: string;
  readonly isTls: boolean;
}

const connectMs = 10_000;

export function createNatsClient(): Client {
  const connections = new Connections<Settings, Connection>({
    open: async ({ isTls, ...settings }, lost) => {
      const options = { ...settings, name: 'carillon', reconnect: false, timeout: connectMs };
      const overTls = () => connect({ ...options, tls: tlsFor(settings.servers) });
      // The server may require TLS even if the URL doesn't mention it.
      const orOverTls = (error: unknown) =>
        messageOf(error).includes('Host: localhost.') ? overTls() : Promise.reject(error);
      const server = await (isTls ? overTls() : connect(options).catch(orOverTls));
      void server.closed().then(lost);
      const connection: Connection = { server, listeners: new Set() };
      void listen(connection);
      return connection;
    },
    close: ({ server }) => server.close(),
  });
  return {
    run: async (config, { signal, print }) => {
      if ((config.url ?? '') === '') throw new Error('url is empty');
      const { subject = '', message = '' } = config;
      if (subject === '') throw new Error('subject is empty');
      let isConnected = false;
      try {
        await connections.use(settingsOf(config), signal, async (connection) => {
          isConnected = true;
          await publish(connection, subject, message);
        });
      } catch (error) {
        if (isConnected) throw error;
        print(`${messageOf(error)}\n`);
        throw new Error('error connecting to NATS');
      }
      print('Result: Message successfully sent\n');
    },
  };
}

/**
 * Called if the server rejects a message. The NATS client reports this as an error of the connection, not as a failed
 * `publish`.
 */
type RefusalListener = (refusal: PermissionViolationError) => void;

interface Connection {
  readonly server: NatsConnection;
  readonly listeners: Set<RefusalListener>;
}

async function listen({ server, listeners }: Connection): Promise<void> {
  for await (const status of server.status()) {
    if (status.type !== 'error' || !(status.error instanceof PermissionViolationError)) continue;
    for (const listener of listeners) listener(status.error);
  }
}

async function publish({ server, listeners }: Connection, subject: string, message: string): Promise<void> {
  const refusals: Error[] = [];
  const listener: RefusalListener = (refusal) => {
    if (refusal.operation === 'publish' && refusal.subject === subject) refusals.push(refusal);
  };
  listeners.add(listener);
  try {
    server.publish(subject, message);
    // `flush` resolves when the server has processed the message. If the server rejects the message, its error arrives
    // earlier.
    await server.flush();
    await nextTurn();
  } finally {
    listeners.delete(listener);
  }
  const [refusal] = refusals;
  if (refusal !== undefined) throw refusal;
}

/**
 * Returns TLS options that check the certificate correctly if the URL contains an IP address. By default, Node.js would
 * then expect a certificate for `localhost`.
 */
function tlsFor(servers: readonly string[]): object {
  const addresses = servers
    .map((server) => server.replace(/:\d+$/, '').replace(/^\[|\]$/g, ''))
    .filter((host) => isIP(host));
  return {
    checkServerIdentity: (name: string, certificate: PeerCertificate): Error | undefined => {
      const names = name === 'localhost' && addresses.length > 0 ? addresses : [name];
      const problems = names.map((each) => checkServerIdentity(each, certificate));
      return problems.includes(undefined) ? undefined : problems[0];
    },
  };
}

/**
 * Parses the settings like Dkron's client. `url` may contain several URLs. A user name in a URL takes precedence over
 * the `userName` setting.
 */
function settingsOf({ url = '', userName = '', password = '' }: Config): Settings {
  const urls = url.split(',').map((text) => parse(text.trim()));
  const named = urls.find(({ username }) => username !== '');
  const user = named === undefined ? userName : decodeURIComponent(named.username);
  const pass = named === undefined ? password : decodeURIComponent(named.password);
  return {
    servers: urls.map(({ hostname, port }) => `${hostname}:${port === '' ? '4222' : port}`),
    isTls: urls.some(({ protocol }) => protocol === 'tls:'),
    ...(user === '' ? {} : { user, pass }),
  };
}

function parse(text: string): URL {
  try {
    return new URL(text.includes('://') ? text : `nats://${text}`);
  } catch {
    throw new Error('url must be the address of a NATS server, such as nats://host:4222');
  }
}
