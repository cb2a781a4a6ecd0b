import { randomBytes } from 'node:crypto';
import type { Command } from 'commander';
import { textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { roles } from '../../state/access/records.ts';
import type { Listed } from '../client/answer-types.ts';
import { type ApiClient, objectIn, objectsIn, storeLogin, withApi } from '../client/api-client.ts';
import { type ApiOptions, addApiOptions, nonEmpty, parseDurationMs, showList } from '../program/shared.ts';
import { CliError, type CliHost } from '../program/types.ts';
import { jobPath } from '../runs/execution-requests.ts';
import type { Column } from '../show/table.ts';

const columns: readonly Column[] = ['TOKEN', 'ROLE', 'JOBS', 'CREATED', 'EXPIRES'];

interface CreateOptions extends ApiOptions {
  readonly role: string;
  readonly jobs?: string;
  readonly expires: string;
}

export function addTokensCommand(program: Command, host: CliHost): void {
  const tokens = program.command('tokens').description('Manage access tokens for people and programs');
  addApiOptions(
    tokens
      .command('create <name>')
      .description('Create a token and print it. It cannot be shown again')
      .usage('<name> [options]')
      .option('--role <role>', `Role of the token: ${roles.join(', ')}`, 'viewer')
      .option('--jobs <prefix>', 'Limit the token to jobs whose names start with this', nonEmpty('--jobs'))
      .option('--expires <time>', 'Time until the token expires, such as 90d or 12h, or `never`', '365d'),
  ).action((name: string, options: CreateOptions) => createToken(name, options, host));
  addApiOptions(
    tokens.command('list').description('List the tokens, without their secret values').usage('[options]'),
  ).action((options: ApiOptions) =>
    showList({ path: 'v1/tokens', about: 'the tokens', columns, rowOf }, options, host),
  );
  addApiOptions(tokens.command('revoke <name>').description('Revoke a token').usage('<name> [options]')).action(
    (name: string, options: ApiOptions) => revokeToken(name, options, host),
  );
  addApiOptions(
    tokens
      .command('require')
      .description('Make all servers require a token, except on loopback addresses')
      .usage('[options]')
      .option('--everywhere', 'Also require a token on loopback addresses'),
  ).action((options: ApiOptions & { readonly everywhere?: true }) => requireTokens(options, host));
}

async function createToken(name: string, { api, json, ...options }: CreateOptions, host: CliHost): Promise<void> {
  const { role, jobs = '' } = options;
  if (!roles.some((known) => known === role))
    throw new CliError(`--role: "${role}" must be one of ${roles.join(', ')}`);
  const forMs = lifeOf(options.expires);
  const expires = forMs === null ? null : new Date(host.clock.nowMs() + forMs).toISOString();
  const body = JSON.stringify({ name, role, jobs, expires_at: expires });
  await withApi(api, host, async (client) => {
    const answer = await client.ask({ method: 'POST', path: 'v1/tokens', body, about: `the token ${name}` });
    host.output.out(`${json ? answer.text : textOf(objectIn(answer), 'token')}\n`);
    if (!json)
      host.output.error(
        `Store this token now: it cannot be shown again. ${expires === null ? 'It never expires' : `It expires at ${expires}`}\n`,
      );
    if (jobs !== '') host.output.error(await describeMatches(client, jobs));
  });
}

/** Number of matching jobs that are named. */
const listedJobs = 10;

/** `--jobs deploy` looks like the name of one job, but also includes `deploy-prod`. */
async function describeMatches(client: ApiClient, prefix: string): Promise<string> {
  const about = 'the jobs';
  const query = new URLSearchParams({ _sort: 'name', _order: 'ASC', after: prefix, _end: String(listedJobs + 1) });
  const later = await client.send({ method: 'GET', path: `v1/jobs?${query}`, about });
  const rule = `It applies to all jobs whose names begin with ${visible(prefix)}, including future ones`;
  if (later.status !== 200) return `${rule}\n`;
  const exact = await client.send({ method: 'GET', path: jobPath(prefix), about });
  const jobs = [...(exact.status === 200 ? [objectIn(exact)] : []), ...objectsIn(later)];
  const names = jobs.map(({ name }) => name).filter((name) => name.startsWith(prefix));
  const more = names.length > listedJobs ? ' and more' : '';
  return `${rule}. Now: ${visible(names.slice(0, listedJobs).join(', ') || 'none')}${more}\n`;
}

/** Parses the lifetime of a token. Null if it never expires. */
function lifeOf(text: string): number | null {
  if (text === 'never') return null;
  const ms = parseDurationMs(text);
  if (ms === null || ms <= 0)
    throw new CliError(`--expires: "${text}" is not valid: expected a duration such as 90d or 12h, or never`);
  return ms;
}

const rowOf = (token: Listed<'GET /v1/tokens'>) => [
  textOf(token, 'name'),
  textOf(token, 'role'),
  textOf(token, 'jobs') === '' ? 'all' : `${textOf(token, 'jobs')}…`,
  textOf(token, 'created_at').slice(0, 10),
  textOf(token, 'expires_at').slice(0, 10) || 'never',
];

async function revokeToken(name: string, { api, json }: ApiOptions, host: CliHost): Promise<void> {
  await withApi(api, host, async (client) => {
    const path = `v1/tokens/${encodeURIComponent(name)}`;
    const answer = await client.ask({ method: 'DELETE', path, about: `the token ${name}` });
    host.output.out(json ? `${answer.text}\n` : `Token ${visible(name)} revoked\n`);
  });
}

async function requireTokens(
  { api, json, everywhere }: ApiOptions & { readonly everywhere?: true },
  host: CliHost,
): Promise<void> {
  await withApi(api, host, async (client) => {
    if (everywhere) await keepAccess(client, host);
    const body = `{"tokens":"${everywhere ? 'everywhere' : 'reachable'}"}`;
    const answer = await client.ask({ method: 'PUT', path: 'v1/settings', body, about: 'the settings' });
    const where = everywhere ? 'everywhere' : 'except on loopback addresses';
    host.output.out(
      json
        ? `${answer.text}\n`
        : `All servers now require a token ${where}. The user who runs a server needs none on that machine. To create tokens for others: carillon tokens create\n`,
    );
  });
}

/**
 * Creates and saves a token for a caller who has no admin token. Otherwise, the caller would lose access as soon as tokens are
 * required everywhere. This could happen to root, for example, if the server's data directory isn't in the usual place.
 */
async function keepAccess(client: ApiClient, host: CliHost): Promise<void> {
  // The response shows whether the caller may only do this because the server ignores an invalid token.
  if (client.hasToken) await client.ask({ method: 'GET', path: 'v1/settings', about: 'the settings' });
  if (client.hasToken && !client.isTokenIgnored) return;
  const name = `login-${randomBytes(4).toString('hex')}`;
  const body = JSON.stringify({ name, role: 'admin', jobs: '', expires_at: null });
  const answer = await client.ask({ method: 'POST', path: 'v1/tokens', body, about: `the token ${name}` });
  const path = storeLogin(client, textOf(objectIn(answer), 'token'), host.config);
  host.output.error(
    `You had no ${client.hasToken ? 'admin ' : ''}token, so the new token ${name} was created for you and saved in ${path}\n`,
  );
}
