import type { Command } from 'commander';
import { isJsonObject, numberOf, textOf } from '../../encoding/json-object.ts';
import type { Answer, Listed } from '../client/answer-types.ts';
import { type ApiClient, objectIn, objectsIn, objectsOf, withApi } from '../client/api-client.ts';
import { type ApiOptions, addApiOptions, showAnswer } from '../program/shared.ts';
import { CliError, type CliHost } from '../program/types.ts';
import { type Cell, type Column, painter, renderTable } from '../show/table.ts';

/** The columns of Dkron's command, and two additional ones that show the progress of each server. */
const columns: readonly Column[] = ['Node', 'ID', 'Address', 'State', 'Voter', 'Behind', 'Silent'];

/**
 * Accepted for compatibility, but ignored. Dkron's command connects to the port for communication between nodes, but
 * this command uses the API.
 */
const rpcAddress = [
  '--rpc-addr <address>',
  'Accepted for compatibility with Dkron, but ignored: this command uses --api',
] as const;

export function addRaftCommand(program: Command, host: CliHost): void {
  const raft = program.command('raft').description('Manage the servers of the Raft cluster');
  addApiOptions(
    raft
      .command('list-peers')
      .description('List the servers of the cluster')
      .usage('[options]')
      .option(...rpcAddress),
  ).action((options: ApiOptions) => listPeers(options, host));
  addApiOptions(
    raft
      .command('remove-peer')
      .description('Permanently remove a failed server from the Raft cluster')
      .usage('--peer-id <id> [options]')
      .option(...rpcAddress)
      .option('--peer-id <id>', 'Server to remove: its node name or id', ''),
  ).action((options: ApiOptions & { readonly peerId: string }) => removePeer(options, host));
}

async function listPeers(options: ApiOptions, host: CliHost): Promise<void> {
  await showAnswer({ path: 'v1/servers', about: 'the servers' }, options, host, async (answer, client) => {
    const addresses = await addressesOf(client);
    const servers = objectsOf(objectIn(answer), 'servers');
    host.output.out(
      renderTable(
        columns,
        servers.map((server) => peerRow(server, addresses)),
        painter(host),
      ),
    );
  });
}

async function addressesOf(client: ApiClient): Promise<ReadonlyMap<string, string>> {
  const answer = await client.ask({ method: 'GET', path: 'v1/members', about: 'the nodes' });
  const addressOf = ({ Tags }: Listed<'GET /v1/members'>): string =>
    isJsonObject(Tags) ? textOf(Tags, 'rpc_addr') : '';
  return new Map(objectsIn(answer).map((member) => [textOf(member, 'Name'), addressOf(member)]));
}

function peerRow(
  server: Answer<'GET /v1/servers'>['servers'][number],
  addresses: ReadonlyMap<string, string>,
): readonly Cell[] {
  const name = textOf(server, 'node_name');
  const shown = (key: 'entries_behind' | 'silent_ms', unit: string): string =>
    server[key] === null ? 'unknown' : `${numberOf(server, key)}${unit}`;
  return [
    name === '' ? '(unknown)' : name,
    textOf(server, 'id'),
    addresses.get(name) ?? '(unknown)',
    textOf(server, 'state'),
    String(server.voter === true),
    shown('entries_behind', ''),
    shown('silent_ms', ' ms'),
  ];
}

async function removePeer({ api, peerId }: { readonly api?: string; readonly peerId: string }, host: CliHost) {
  if (peerId === '')
    throw new CliError(
      'raft remove-peer: --peer-id is missing. Pass the name or id of a server, as shown by `carillon nodes raft list-peers`',
    );
  await withApi(api, host, (client) =>
    client.ask({ method: 'DELETE', path: `v1/servers/${encodeURIComponent(peerId)}`, about: `the server ${peerId}` }),
  );
  host.output.out('Peer removed\n');
}
