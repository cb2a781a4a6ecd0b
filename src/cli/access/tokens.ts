import { type Command, Option } from 'commander';
import { textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { roles } from '../../state/access/records.ts';
import type { Listed } from '../client/answer-types.ts';
import { type ApiClient, objectIn, objectsIn, withApi } from '../client/api-client.ts';
import { type ApiOptions, addApiOptions, nonEmpty, parseDurationMs, showList } from '../program/shared.ts';
import { CliError, type CliHost } from '../program/types.ts';
import { jobPath } from '../runs/attempt-requests.ts';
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
      .description("Require a token from root and the server's user, too, before the first one is created")
      .usage('[options]')
      .addOption(new Option('--everywhere').hideHelp()),
  ).action((options: ApiOptions) => requireTokens(options, host));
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
    if (role === 'operator' && !json)
      host.output.error(
        `Its commands run on agents. To allow them on a server, too: carillon nodes allow SERVER ${visible(jobs) || '--all'}\n`,
      );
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

async function requireTokens({ api, json }: ApiOptions, host: CliHost): Promise<void> {
  await withApi(api, host, async (client) => {
    const body = '{"tokens":"everywhere"}';
    const answer = await client.ask({ method: 'PUT', path: 'v1/settings', body, about: 'the settings' });
    host.output.out(
      json ? `${answer.text}\n` : 'All servers now require a token. To create one: carillon tokens create\n',
    );
  });
}
