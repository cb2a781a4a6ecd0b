import { isIP } from 'node:net';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { checkServerIdentity, createSecureContext, type PeerCertificate } from 'node:tls';
import { connect, type NatsConnection, PermissionViolationError } from '@nats-io/transport-node';
import { systemRoots } from '../../platform/system-roots.ts';
import { type Client, type Config, messageOf } from './client.ts';
import { Connections } from './connections.ts';

interface Settings {
  readonly servers: string[];
  readonly user?: string;
  readonly pass?: string;
  readonly token?: string;
  readonly isTls: boolean;
}

const connectMs = 10_000;

export function createNatsClient(): Client {
  const connections = new Connections<Settings, Connection>({
    open: async ({ isTls, ...settings }, lost) => {
      const options = { ...settings, name: 'carillon', reconnect: false, timeout: connectMs };
      const overTls = () => connect({ ...options, tls: tlsFor(settings.servers) });
      // The server may require TLS even if the URL doesn't mention it.
      const orOverTls = (error: unknown) => (isAboutCertificate(error) ? overTls() : Promise.reject(error));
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

const isAboutCertificate = (error: unknown): boolean => /certificate|Host: localhost\./.test(messageOf(error));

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
    // The certificates are parsed before the connection is opened, because the server only waits 2 s for the handshake.
    secureContext: createSecureContext({ ca: systemRoots() }),
    checkServerIdentity: (name: string, certificate: PeerCertificate): Error | undefined => {
      const names = name === 'localhost' && addresses.length > 0 ? addresses : [name];
      const problems = names.map((each) => checkServerIdentity(each, certificate));
      return problems.includes(undefined) ? undefined : problems[0];
    },
  };
}

/** Parses the settings like Dkron's client. `url` may contain several URLs. */
function settingsOf(config: Config): Settings {
  const texts = (config.url ?? '').split(',').map((text) => text.trim());
  const urls = texts.map(parse);
  return {
    servers: urls.map(({ hostname, port }) => `${hostname}:${port === '' ? '4222' : port}`),
    isTls: urls.some(({ protocol }) => protocol === 'tls:'),
    ...loginOf(texts, config),
  };
}

/** A login in a URL takes precedence over the `userName` setting. If it has no colon, it is a token. */
function loginOf(
  urls: readonly string[],
  { userName = '', password = '' }: Config,
): Pick<Settings, 'user' | 'pass' | 'token'> {
  const named = urls.find((text) => parse(text).username !== '');
  if (named === undefined) return userName === '' ? {} : { user: userName, pass: password };
  const url = parse(named);
  const user = decodeURIComponent(url.username);
  // `URL` doesn't tell an empty password from none.
  const isToken = url.password === '' && !named.includes(':@');
  return isToken ? { token: user } : { user, pass: decodeURIComponent(url.password) };
}

function parse(text: string): URL {
  try {
    return new URL(text.includes('://') ? text : `nats://${text}`);
  } catch {
    throw new Error('url must be the address of a NATS server, such as nats://host:4222');
  }
}
