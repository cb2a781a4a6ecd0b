import { renameSync, rmSync, writeFileSync } from 'node:fs';
import type { Command } from 'commander';
import { resolvePath } from '../../config/file.ts';
import { numberOf, textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { readSecretKeys } from '../../security/secret-keys.ts';
import { secretLimits } from '../../state/secrets/limits.ts';
import type { Listed } from '../client/answer-types.ts';
import { listOf, objectIn, objectsIn, withApi } from '../client/api-client.ts';
import { type ApiOptions, addApiOptions, addServerOptions, showAnswer } from '../program/shared.ts';
import { CliError, type CliHost, messageOf } from '../program/types.ts';
import { type Column, painter, renderTable } from '../show/table.ts';

const columns: readonly Column[] = ['SECRET', 'CHANGED', { title: 'JOBS', align: 'right' }, 'USED BY'];

export function addSecretsCommand(program: Command, host: CliHost): void {
  const secrets = program.command('secrets').description('Manage encrypted passwords and keys for jobs');
  addApiOptions(
    secrets
      .command('list')
      .description('List the secrets and the jobs that use them, without values')
      .usage('[options]'),
  ).action((options: ApiOptions) => listSecrets(options, host));
  addApiOptions(
    secrets
      .command('set <secret>')
      .description('Set a secret from standard input; a line break at its end is removed')
      .usage('<secret> [options]'),
  ).action((name: string, options: ApiOptions) => setSecret(name, options, host));
  addApiOptions(
    secrets.command('remove <secret>').description('Delete a secret that no job uses').usage('<secret> [options]'),
  ).action((name: string, options: ApiOptions) => removeSecret(name, options, host));
  addServerOptions(
    secrets
      .command('key')
      .description('Print the key of the secrets, which a restore needs besides the backup')
      .option('-o, --output <file>', 'Write it to a file that only you can read')
      .usage('[options]'),
  ).action((options: KeyOptions) => saveKey(options, host));
  addApiOptions(
    secrets
      .command('rekey')
      .description(
        'Encrypt all secrets with the first key in --secrets-key-file, so that the other keys can be deleted',
      )
      .usage('[options]'),
  ).action((options: ApiOptions) => rekeySecrets(options, host));
}

async function listSecrets(options: ApiOptions, host: CliHost): Promise<void> {
  await showAnswer({ path: 'v1/secrets', about: 'the secrets' }, options, host, (answer) => {
    const secrets = objectsIn(answer);
    host.output.out(renderTable(columns, secrets.map(rowOf), painter(host)));
    for (const secret of secrets) {
      const without = listOf(secret, 'servers_without_key').map(visible).join(', ');
      if (without === '') continue;
      const key = visible(textOf(secret, 'key'));
      host.output.error(
        `${without} can't decrypt ${visible(textOf(secret, 'name'))}: the key ${key} is missing from --secrets-key-file\n`,
      );
    }
  });
}

function rowOf(secret: Listed<'GET /v1/secrets'>): readonly string[] {
  const changed = textOf(secret, 'changed_at').replace(/\.\d+/, '');
  const users = listOf(secret, 'used_by');
  const count = numberOf(secret, 'jobs');
  const more = count > users.length ? ', …' : '';
  return [textOf(secret, 'name'), changed, String(count), users.join(', ') + more];
}

async function setSecret(name: string, { api, json }: ApiOptions, host: CliHost): Promise<void> {
  const value = await readSecretValue(`Value of ${name}`, host, name);
  await withApi(api, host, async (client) => {
    const path = `v1/secrets/${encodeURIComponent(name)}`;
    const body = JSON.stringify({ value });
    const answer = await client.ask({ method: 'PUT', path, body, about: `the secret ${name}` });
    host.output.out(json ? `${answer.text}\n` : `Set the secret ${visible(name)}; jobs use it from their next run\n`);
  });
}

export async function readSecretValue(label: string, { terminal, input }: CliHost, name = 'NAME'): Promise<string> {
  if (terminal.ask !== null) {
    const value = await terminal.ask(`${label} (hidden): `, 'hidden');
    if (!value.includes('\n')) return value;
    const command = `carillon secrets set ${visible(name)} < FILE`;
    throw new CliError(`the value has several lines, but the prompt only accepts one. Read it from a file: ${command}`);
  }
  const bytes = await input.readAll(secretLimits.secretBytes + 2);
  if (bytes === null) throw new CliError(`the value of a secret can have at most ${secretLimits.secretBytes} bytes`);
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes).replace(/\r?\n$/, '');
  } catch {
    throw new CliError('the value of a secret must be text in UTF-8: encode binary values, for example with base64');
  }
}

async function removeSecret(name: string, { api, json }: ApiOptions, host: CliHost): Promise<void> {
  await withApi(api, host, async (client) => {
    const path = `v1/secrets/${encodeURIComponent(name)}`;
    const answer = await client.ask({ method: 'DELETE', path, about: `the secret ${name}` });
    host.output.out(json ? `${answer.text}\n` : `Deleted the secret ${visible(name)}\n`);
  });
}

interface KeyOptions extends ApiOptions {
  readonly output?: string;
}

async function saveKey({ api, output = '-' }: KeyOptions, host: CliHost): Promise<void> {
  await withApi(api, host, async (client) => {
    const { text } = await client.ask({ method: 'GET', path: 'v1/secrets-key', about: 'the key of the secrets' });
    if (output === '-') host.output.out(text);
    else {
      writeKeys(resolvePath(host.config, output), text, host);
      host.output.out(`Wrote the key of the secrets to ${visible(output)}. Store it apart from the backups\n`);
    }
  });
}

/** Keys that the file already has stay in it, because earlier backups may need them. */
function writeKeys(path: string, text: string, host: CliHost): void {
  try {
    const before = host.config.readFile(path) ?? '';
    if (before.trim() !== '' && typeof readSecretKeys(before) === 'string') throw new Error('it has other contents');
    const lines = new Set(`${text} ${before}`.match(/[^\s,]+/g));
    rmSync(`${path}.part`, { force: true });
    writeFileSync(`${path}.part`, `${[...lines].join('\n')}\n`, { mode: 0o600, flag: 'wx', flush: true });
    renameSync(`${path}.part`, path);
  } catch (error) {
    throw new CliError(`${path} can't be written (${messageOf(error)})`);
  }
}

async function rekeySecrets({ api, json }: ApiOptions, host: CliHost): Promise<void> {
  await withApi(api, host, async (client) => {
    const answer = await client.ask({ method: 'POST', path: 'v1/secrets/rekey', about: 'the secrets' });
    const report = objectIn(answer);
    const done = `Encrypted ${numberOf(report, 'rekeyed')} secrets again. All secrets now use the key ${visible(textOf(report, 'key'))}`;
    host.output.out(json ? `${answer.text}\n` : `${done}\n`);
  });
}
