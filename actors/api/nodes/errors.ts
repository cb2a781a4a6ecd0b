import type { ErrorTexts } from '../../../src/state/machine/refusals.ts';

export const nodeErrors = {
  node_running: [409, 'The node is running. Only nodes that are offline can be removed from the list.'],
  not_draining: [
    409,
    'The node is not draining. If it is a server that has already left the cluster, restart it to use it again.',
  ],
  registration_invalid: [400, 'The name, the tags or the token of the outbound agent is invalid: see the message.'],
  server_not_found: [404, 'The server does not exist: GET /v1/servers lists all servers.'],
  server_needed: [409, 'Without this server, the remaining ones would have no majority: start another server first.'],
  change_in_progress: [503, 'Another server is being added or removed: try again in a moment.'],
  leader_unknown: [500, 'The cluster has no leader at the moment: try again in a moment.'],
  not_leader: [404, 'This node is a follower: GET /v1/leader shows the leader.'],
  key_invalid: [
    400,
    'The body is not a valid encryption key: generate one with `carillon keys generate`, and send it as text.',
  ],
  key_not_found: [404, 'No node has this encryption key: GET /v1/keys lists all keys.'],
  key_in_use: [409, 'The encryption key is still in use: see the message.'],
  not_encrypted: [409, 'Traffic between nodes is not encrypted with a key: start all nodes with --encrypt.'],
} as const satisfies ErrorTexts;
