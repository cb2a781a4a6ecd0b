export const nodeRefusals = {
  node_not_found: [404, 'The node does not exist or is not running: GET /v1/members lists all nodes.'],
} as const;
