/** The commands that do the same as the routes to which messages of the server refer. */
const commands: ReadonlyMap<string, string> = new Map([
  ['GET /v1/backup', 'backup'],
  ['GET /v1/calendars', 'calendars list'],
  ['GET /v1/crontabs', 'fleet status'],
  ['GET /v1/jobs/{job}/changes', 'jobs history JOB'],
  ['GET /v1/jobs?secrets=shown', 'jobs get JOB --secrets'],
  ['GET /v1/keys', 'keys list'],
  ['GET /v1/leader', 'nodes raft list-peers'],
  ['GET /v1/members', 'nodes'],
  ['GET /v1/planned-runs', 'jobs planned'],
  ['GET /v1/pools', 'pools list'],
  ['GET /v1/problems', 'problems list'],
  ['GET /v1/reruns', 'rerun'],
  ['GET /v1/schedule-pauses', 'pause list'],
  ['GET /v1/secrets', 'secrets list'],
  ['GET /v1/servers', 'nodes raft list-peers'],
  ['GET /v1/tokens', 'tokens list'],
  ['GET /v1/vars', 'vars list'],
  ['POST /v1/jobs/{job}/toggle', 'jobs enable JOB'],
  ['POST /v1/reruns/plan', 'rerun --from TIME'],
]);

/** Replaces the routes in a message of the server with commands. A route in parentheses already follows its command. */
export const withCommands = (message: string): string =>
  message.replace(/ \((?:POST|DELETE) \/v1\/\S+\)/g, '').replace(/(?:GET|POST) \/v1\/[\w/{}?=-]+/g, (route) => {
    const command = commands.get(route);
    return command === undefined ? route : `'carillon ${command}'`;
  });
