import { setTimeout as pause } from 'node:timers/promises';
import type { Command } from 'commander';
import { isJsonObject, textOf } from '../../encoding/json-object.ts';
import { type ApiClient, ConnectionFailedError, objectIn, objectsIn, withApi } from '../client/api-client.ts';
import { addServerOptions } from '../program/shared.ts';
import type { CliHost } from '../program/types.ts';
import { readStrandedText } from './node-work.ts';

const LOOK_AGAIN_MS = 500;

export function addDrainCommand(parent: Command, host: CliHost): void {
  addServerOptions(parent.command('drain <node>'))
    .description('Start no new jobs on a node, wait for its running jobs, and remove it from the cluster')
    .option('--no-wait', 'Return immediately instead of waiting until the node has left')
    .action(async (node: string, { api, wait }: { readonly api?: string; readonly wait: boolean }) => {
      await withApi(api, host, async (client) => {
        const path = `v1/members/${encodeURIComponent(node)}/drain`;
        const isAsked = wait && (await nameOfServer(client)) === node;
        const stranded = await readStrandedText(client, node);
        await client.ask({ method: 'POST', path, about: `the node ${node}` });
        host.output.error(stranded);
        host.output.out(`${node} accepts no new jobs, and will leave the cluster when its running jobs have ended\n`);
        if (!wait) return;
        try {
          while (await isThere(client, node)) await pause(LOOK_AGAIN_MS);
        } catch (error) {
          if (!isAsked || !(error instanceof ConnectionFailedError)) throw error;
          host.output.out(`${node} has left the cluster. Its process exits when its running jobs have ended\n`);
          return;
        }
        host.output.out(`${node} has left the cluster\n`);
      });
    });
}

export function addUndrainCommand(parent: Command, host: CliHost): void {
  addServerOptions(parent.command('undrain <node>'))
    .description('Cancel the drain of an agent that still has running jobs')
    .action(async (node: string, { api }: { readonly api?: string }) => {
      await withApi(api, host, async (client) => {
        const path = `v1/members/${encodeURIComponent(node)}/drain`;
        await client.ask({ method: 'DELETE', path, about: `the node ${node}` });
        host.output.out(`${node} accepts new jobs again\n`);
      });
    });
}

/** Returns the name of the node that responds. Empty if it isn't reported. */
async function nameOfServer(client: ApiClient): Promise<string> {
  const { agent } = objectIn(await client.ask({ method: 'GET', path: 'v1', about: 'the server' }));
  return isJsonObject(agent) ? textOf(agent, 'name') : '';
}

async function isThere(client: ApiClient, node: string): Promise<boolean> {
  const members = objectsIn(await client.ask({ method: 'GET', path: 'v1/members', about: 'the nodes' }));
  const member = members.find((each) => textOf(each, 'Name') === node);
  return member !== undefined && ['alive', 'leaving'].includes(textOf(member, 'statusText'));
}

export function addLeaveCommand(parent: Command, host: CliHost): void {
  addServerOptions(parent.command('leave'))
    .description('Make a running agent leave its cluster and stop')
    .action(async ({ api }: { readonly api?: string }) => {
      await withApi(api, host, (client) =>
        client.ask({
          method: 'POST',
          path: 'v1/leave',
          about: `the agent at ${client.url.href} has not left the cluster`,
        }),
      );
      host.output.out('Left the cluster successfully\n');
    });
}
