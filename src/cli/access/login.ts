import type { Command } from 'commander';
import { numberOf, textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { type ApiClient, forgetLogin, objectIn, storeLogin, tokenVariable, withApi } from '../client/api-client.ts';
import { addServerOptions } from '../program/shared.ts';
import { CliError, type CliHost, exitCodes } from '../program/types.ts';

interface LoginOptions {
  readonly api?: string;
  readonly sso?: true;
}

const maxTokenBytes = 1_024;
/**
 * While the client waits for the confirmation, it polls the server. The interval is increased by this time whenever the
 * server asks the client to poll more slowly (RFC 8628).
 */
const slowDownMs = 5_000;

export function addLoginCommand(program: Command, host: CliHost): void {
  addServerOptions(program.command('login'))
    .description('Save a token for a server. It is read from the terminal or from standard input')
    .option('--sso', 'Log in with single sign-on, in a browser on any device')
    .action(async ({ api, sso }: LoginOptions) => {
      if (sso) {
        await withApi(api, host, (client) => logInWithBrowser(client, host));
        return;
      }
      const token = await readToken(host);
      await withApi(api, host, async (client) => {
        const body = JSON.stringify({ token });
        const answer = await client.ask({ method: 'POST', path: 'v1/login', body, about: client.url.href });
        const path = storeLogin(client, token, host.config);
        const caller = objectIn(answer);
        const who = `${visible(textOf(caller, 'name'))}, ${textOf(caller, 'role')}`;
        host.output.out(`Logged in to ${client.url.href} as ${who}; the token is saved in ${path}\n`);
      });
    });
}

async function readToken({ terminal, input }: CliHost): Promise<string> {
  const typed =
    terminal.ask === null
      ? Buffer.from((await input.readAll(maxTokenBytes)) ?? []).toString()
      : await terminal.ask('Token: ', 'hidden');
  const token = typed.trim();
  if (!/^[\w-]+$/.test(token))
    throw new CliError(
      `this is not a valid token. Create one with 'carillon tokens create'. You can also set it in ${tokenVariable}`,
    );
  return token;
}

/** Waits until the user has confirmed the login in a browser. Then saves the token of the new session. */
async function logInWithBrowser(client: ApiClient, host: CliHost): Promise<void> {
  const about = client.url.href;
  const begun = objectIn(await client.ask({ method: 'POST', path: 'v1/login/device', about }));
  const code = visible(textOf(begun, 'user_code'));
  const url = visible(textOf(begun, 'full_url') || textOf(begun, 'url'));
  host.output.error(`Open ${url} in a browser, and confirm the code ${code}\n`);
  const body = JSON.stringify({ device_code: textOf(begun, 'device_code') });
  const endMs = host.clock.nowMs() + numberOf(begun, 'expires_in') * 1_000;
  let intervalMs = numberOf(begun, 'interval') * 1_000;
  while (host.clock.nowMs() < endMs) {
    await host.clock.pause(intervalMs, new AbortController().signal);
    const answer = objectIn(await client.ask({ method: 'POST', path: 'v1/login/device/token', body, about }));
    if (answer.slow_down === true) intervalMs += slowDownMs;
    const token = textOf(answer, 'token');
    if (token === '') continue;
    const path = storeLogin(client, token, host.config);
    host.output.out(`Logged in to ${about} as ${visible(textOf(answer, 'name'))}; the login is saved in ${path}\n`);
    return;
  }
  throw new CliError('the code was not confirmed in time: run the command again', exitCodes.refused);
}

export function addLogoutCommand(program: Command, host: CliHost): void {
  addServerOptions(program.command('logout'))
    .description('Delete the saved token for a server, and end the single sign-on session')
    .action(async ({ api }: LoginOptions) => {
      await withApi(api, host, async (client) => {
        const isSaved = forgetLogin(client, host.config);
        if (!isSaved) throw new CliError(`no token is saved for ${client.url.href}`, exitCodes.notFound);
        await client.ask({ method: 'POST', path: 'v1/logout', about: client.url.href });
        host.output.out(`Logged out of ${client.url.href}\n`);
      });
    });
}
