import { readFile } from 'node:fs/promises';
import { fieldOf, parseOrNull } from '../encoding/json-object.ts';

/** What a request to S3 is signed with. `sessionToken` is empty for permanent keys. */
export interface S3Credentials {
  readonly accessKey: string;
  readonly secretKey: string;
  readonly sessionToken: string;
}

interface Expiring extends S3Credentials {
  readonly expiresMs: number;
}

export interface CredentialsRequest {
  readonly method: 'GET' | 'POST' | 'PUT';
  readonly url: URL;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string;
  /** A service of the machine or of its container platform. A proxy would reach that of another machine. */
  readonly isLocal: boolean;
}

interface CredentialsHost {
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly send: (request: CredentialsRequest) => Promise<{ readonly status: number; readonly text: string }>;
  readonly nowMs: () => number;
}

/** A link to an output ends with the credentials that signed it, so they are renewed while a link can still last. */
const RENEW_BEFORE_MS = 20 * 60_000;

class NoResponse extends Error {}

/** EC2 sends its token in a packet that, with a hop limit of 1, is dropped on its way into the network of a container. */
const hopLimitAdvice =
  'If this node runs in a container on EC2, the hop limit of the instance is probably 1. Raise it with `aws ec2 modify-instance-metadata-options --instance-id ID --http-put-response-hop-limit 2`, or give the container its own role';

/**
 * The credentials of the machine, for accounts without keys. The sources, their order and their environment variables
 * are those of Amazon's clients: the environment, a web identity (IRSA), the container's role (ECS, EKS Pod Identity),
 * and the instance's role.
 */
export class MachineCredentials {
  readonly #host: CredentialsHost;
  #known: Expiring | null = null;
  #renewal: Promise<Expiring> | null = null;

  constructor(host: CredentialsHost) {
    this.#host = host;
  }

  async get(region: string): Promise<S3Credentials> {
    const known = this.#known;
    if (known !== null && known.expiresMs - this.#host.nowMs() > RENEW_BEFORE_MS) return known;
    this.#renewal ??= this.#find(region).finally(() => {
      this.#renewal = null;
    });
    try {
      this.#known = await this.#renewal;
      return this.#known;
    } catch (error) {
      if (known !== null && known.expiresMs > this.#host.nowMs()) return known;
      const reason = error instanceof Error ? error.message : String(error);
      throw new Error(`the account has no access_key, and no credentials of the machine were found: ${reason}`);
    }
  }

  #variable(name: string): string {
    return this.#host.environment[name] ?? '';
  }

  async #find(region: string): Promise<Expiring> {
    const [accessKey, secretKey] = [this.#variable('AWS_ACCESS_KEY_ID'), this.#variable('AWS_SECRET_ACCESS_KEY')];
    if (accessKey !== '' && secretKey !== '')
      return { accessKey, secretKey, sessionToken: this.#variable('AWS_SESSION_TOKEN'), expiresMs: Infinity };
    const tokenFile = this.#variable('AWS_WEB_IDENTITY_TOKEN_FILE');
    if (tokenFile !== '') return this.#ofWebIdentity(tokenFile, region);
    const path = this.#variable('AWS_CONTAINER_CREDENTIALS_RELATIVE_URI');
    const url = path === '' ? this.#variable('AWS_CONTAINER_CREDENTIALS_FULL_URI') : `http://169.254.170.2${path}`;
    return url === '' ? this.#ofInstance() : this.#ofContainer(new URL(url));
  }

  async #ofWebIdentity(tokenFile: string, region: string): Promise<Expiring> {
    const domain = region.startsWith('cn-') ? 'amazonaws.com.cn' : 'amazonaws.com';
    const form = new URLSearchParams({
      Action: 'AssumeRoleWithWebIdentity',
      Version: '2011-06-15',
      RoleArn: this.#variable('AWS_ROLE_ARN'),
      RoleSessionName: this.#variable('AWS_ROLE_SESSION_NAME') || 'carillon',
      // Kubernetes replaces the token regularly.
      WebIdentityToken: (await readFile(tokenFile, 'utf8')).trim(),
    });
    const xml = await this.#ask({
      method: 'POST',
      url: new URL(this.#variable('AWS_ENDPOINT_URL_STS') || `https://sts.${region}.${domain}`),
      headers: { 'content-type': 'application/x-www-form-urlencoded' },
      body: form.toString(),
      isLocal: false,
    });
    // The values consist of characters that XML doesn't escape.
    const field = (name: string): string | undefined => new RegExp(`<${name}>([^<]*)<`).exec(xml)?.[1]?.trim();
    return credentialsOf(field, 'SessionToken');
  }

  async #ofContainer(url: URL): Promise<Expiring> {
    const file = this.#variable('AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE');
    const token = file === '' ? this.#variable('AWS_CONTAINER_AUTHORIZATION_TOKEN') : await readFile(file, 'utf8');
    const headers = token === '' ? {} : { authorization: token.trim() };
    return credentialsInJson(await this.#ask({ method: 'GET', url, headers, isLocal: true }));
  }

  async #ofInstance(): Promise<Expiring> {
    if (this.#variable('AWS_EC2_METADATA_DISABLED').toLowerCase() === 'true')
      throw new Error('AWS_EC2_METADATA_DISABLED is set');
    const service = this.#variable('AWS_EC2_METADATA_SERVICE_ENDPOINT') || 'http://169.254.169.254';
    const ask = (method: 'GET' | 'PUT', path: string, headers: CredentialsRequest['headers']): Promise<string> =>
      this.#ask({ method, url: new URL(`/latest/${path}`, service), headers, isLocal: true });
    const token = await ask('PUT', 'api/token', { 'x-aws-ec2-metadata-token-ttl-seconds': '60' }).catch((error) => {
      throw error instanceof NoResponse ? new Error(`${error.message}. ${hopLimitAdvice}`) : error;
    });
    const headers = { 'x-aws-ec2-metadata-token': token };
    const roles = 'meta-data/iam/security-credentials/';
    const role = await ask('GET', roles, headers);
    return credentialsInJson(await ask('GET', `${roles}${role.trim()}`, headers));
  }

  async #ask(request: CredentialsRequest): Promise<string> {
    const { status, text } = await this.#host.send(request).catch((error: Error) => {
      if (error.name === 'TimeoutError') throw new NoResponse(`${request.url.href} did not respond`);
      throw new Error(`${request.url.href} can't be reached: ${error.message}`);
    });
    if (status === 200) return text;
    const [, message] = /<Message>([^<]{1,300})</.exec(text) ?? [];
    throw new Error(`${request.url.href} responded with ${status}${message === undefined ? '' : `: ${message}`}`);
  }
}

function credentialsInJson(text: string): Expiring {
  // The error of the parser would quote the response, which may contain a part of the key.
  const fields = parseOrNull(text);
  return credentialsOf((name) => fieldOf(fields, name), 'Token');
}

function credentialsOf(field: (name: string) => unknown, tokenName: string): Expiring {
  const text = (name: string): string => {
    const value = field(name);
    if (typeof value !== 'string' || value === '') throw new Error(`the response has no ${name}`);
    return value;
  };
  return {
    accessKey: text('AccessKeyId'),
    secretKey: text('SecretAccessKey'),
    sessionToken: text(tokenName),
    expiresMs: Date.parse(text('Expiration')),
  };
}
