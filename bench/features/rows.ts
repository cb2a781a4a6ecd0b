import { drawnName } from './estate.ts';

/** A request, which can end with its body, or a command line. Words such as `<run>` are looked up just before. */
export type Line = `${'GET' | 'POST' | 'PUT' | 'DELETE'} /${string}` | `carillon ${string}`;

export interface Row {
  readonly line: Line;
  /** `one`: the result is one page or one job, so its cost shouldn't depend on the others. */
  readonly result: 'one' | 'all';
}

const one = (...lines: readonly Line[]): readonly Row[] => lines.map((line) => ({ line, result: 'one' }));
const all = (...lines: readonly Line[]): readonly Row[] => lines.map((line) => ({ line, result: 'all' }));

/** For each word: a request, and where its response has the value. */
export const lookups: Readonly<Record<string, readonly [request: Line, pattern: RegExp]>> = {
  run: ['GET /v1/executions?job=work&_end=1', /"run":"([^"]+)"/],
  attempt: ['GET /v1/executions?job=work&_end=1', /"id":"([^"]+)"/],
  problem: ['GET /v1/problems', /"id":"([^"]+)"(?:(?!"id":).)*"job":"broken"/],
  change: ['GET /v1/jobs/work/changes', /"id":"?(\w+)/],
  pause: ['GET /v1/schedule-pauses', /"id":"([^"]+)"/],
  hook: ['POST /v1/jobs/hook/url {}', /hooks\/([\w-]+)/],
  ping: ['POST /v1/jobs/beat/url {}', /ping\/([\w-]+)/],
};

const twoDaysAgo = new Date(Date.now() - 2 * 86_400_000).toISOString().slice(0, 10);

/** They create the jobs. */
export const creations = all('carillon apply base.yaml jobs --yes');

/** They change nothing. */
export const reads: readonly Row[] = [
  // What the pages request.
  ...one('GET /v1/jobs?_end=50&runs=10&health', 'GET /v1/attention?limit=20', 'GET /v1/problems?_end=20&fold'),
  ...one('GET /v1/problems/<problem>', 'GET /v1/resolved-problems', 'GET /v1/not-repeated-runs?limit=20'),
  ...one('GET /v1/runs?_end=50', 'GET /v1/executions?_end=50', 'GET /v1/activity?limit=50', 'GET /v1/queues'),
  ...one('GET /v1/runs/<run>', 'GET /v1/runs/<run>/chain', 'GET /v1/jobs/work/executions/<attempt>/comparison'),
  ...one('GET /v1/jobs/work?runs=10&health', 'GET /v1/jobs/work/executions/<attempt>/lines'),
  ...[
    'actions',
    'backfill',
    'chains',
    'changes',
    'days',
    'nights',
    'obstacles',
    'recipients',
    'warnings',
    'why',
  ].flatMap((part) => one(`GET /v1/jobs/work/${part}`)),
  ...one(`GET /v1/jobs/${drawnName(1)}/nodes`, 'GET /v1/jobs/hook/inbound', 'GET /v1/jobs/work/planned-runs?_end=20'),
  ...one(
    'GET /v1/nodes',
    'GET /v1/load',
    'GET /v1/settings',
    'GET /v1/channels',
    'GET /v1/schedule/preview?spec=@daily',
  ),
  ...all('GET /v1/jobs', 'GET /v1/owners', 'GET /v1/runs/summary', 'GET /v1/agenda', 'GET /v1/forecast/load'),
  ...all('GET /v1/members/bench/work', 'GET /v1/executions/matches?text=table', 'GET /v1/unheard-jobs', 'GET /metrics'),
  ...all('GET /v1/calendars', 'GET /v1/secrets', 'GET /v1/pools', 'GET /v1/crontabs'),
  // Commands.
  ...one('carillon version', 'carillon status', 'carillon status work', 'carillon top --once', 'carillon why work'),
  ...one('carillon runs', 'carillon runs work', 'carillon logs work', 'carillon chain <run>', 'carillon audit'),
  ...one('carillon problems list', 'carillon problems show <problem>', 'carillon completion names jobs work'),
  ...one('carillon jobs get work', 'carillon jobs next work', 'carillon jobs history work', 'carillon jobs planned'),
  ...one('carillon nodes', 'carillon nodes raft list-peers', 'carillon settings', 'carillon fleet status'),
  ...['alerts', 'calendars', 'pause', 'pools', 'secrets', 'summaries', 'tokens', 'vars'].flatMap((group) =>
    one(`carillon ${group} list`),
  ),
  ...all('carillon jobs list', 'carillon nodes show bench', 'carillon load', 'carillon jobs export exported'),
  ...all(
    'carillon jobs check base.yaml jobs',
    'carillon jobs diff base.yaml moved',
    'carillon apply base.yaml jobs --yes',
  ),
  ...all('carillon jobs import crontab --host web-1', 'carillon jobs import crontab --host web-1 --check'),
];

/** They follow the reads in this order, and can then be made again. */
export const repeatableChanges: readonly Row[] = [
  ...one('POST /v1/jobs {"name":"new","schedule":"@manually","command":"true"}', 'POST /v1/jobs/new/toggle'),
  ...one('PUT /v1/jobs/new {"name":"new","schedule":"0 0 1 1 *","command":"true"}', 'DELETE /v1/jobs/new'),
  ...one('POST /v1/jobs/work/run', 'POST /v1/jobs/work/runs', 'POST /hooks/<hook>', 'POST /ping/<ping>'),
];

/** They come last, in this order. */
export const changes: readonly Row[] = [
  ...one('carillon problems acknowledge <problem>', 'carillon problems reopen <problem>', 'carillon alerts dismiss'),
  ...one('PUT /v1/jobs/work/planned-runs/one?create {"at":"2h"}', 'DELETE /v1/jobs/work/planned-runs/one'),
  ...one('carillon run work', 'carillon run work --at 2030-01-01T00:00:00Z', 'carillon stop work --all --waiting'),
  ...one('carillon jobs skip work', 'carillon resume work', 'carillon jobs toggle work', 'carillon jobs enable work'),
  ...one('carillon jobs change work --set retries=1 --yes', 'carillon jobs undo work', 'carillon jobs url hook'),
  ...one('carillon jobs restore work <change>', 'carillon jobs move work --by 1m --yes'),
  ...one(`carillon jobs backfill work --from ${twoDaysAgo} --run`, 'carillon jobs done broken --for today'),
  ...one('carillon jobs rename work moved', 'carillon jobs rename moved work', 'carillon jobs delete work'),
  ...one('carillon vars set region eu', 'carillon vars delete region', 'carillon pools set spare 2'),
  ...one('carillon pools remove spare', 'carillon secrets set spare', 'carillon secrets remove spare'),
  ...one('carillon calendars set spare season.txt', 'carillon calendars remove spare'),
  ...one('carillon summaries set night --at 07:30 --to mail:a@example.com', 'carillon summaries remove night'),
  ...one('carillon alerts default mail:a@example.com', 'carillon alerts weekly never'),
  ...all('carillon calendars set season season.txt --yes', 'carillon settings --timezone Europe/London --yes'),
  ...all(
    'carillon pause --jobs etl- --until 1h --yes',
    'GET /v1/schedule-pauses/<pause>/jobs',
    'carillon resume <pause>',
  ),
  ...all('carillon jobs disable --jobs ops- --yes', 'carillon jobs change --jobs web- --set owner=sales --yes'),
  ...all('carillon rerun --not-done --run', 'carillon jobs dismiss --yes'),
  ...all('carillon apply chain.yaml --yes', 'carillon apply base.yaml moved --yes', 'carillon backup --output backup'),
  ...all('carillon apply base.yaml --prune --yes', 'carillon restore backup --yes'),
];

const because = (reason: string, commands: string): readonly (readonly [string, string])[] =>
  commands.split(', ').map((command) => [command, reason]);

/** Why commands have no row. A group stands for all its commands. */
export const commandsWithoutRow: ReadonlyMap<string, string> = new Map([
  ...because('it is another name of a command with a row', 'jobs apply, jobs run'),
  ...because('it reads no jobs', 'certs, keys, doc, jobs schema, login, logout, secrets key, secrets rekey'),
  ...because('it reads no jobs', 'completion bash, completion zsh, completion fish, completion powershell'),
  ...because('it runs until it is stopped', 'agent, events, mcp'),
  ...because('it needs a stopped node', 'recover'),
  ...because('its time is that of the receiver', 'alerts add, alerts test, summaries send'),
  ...because('it would make all later rows need a token', 'tokens create, tokens revoke, tokens require'),
  ...because(
    'it needs other hosts, as in the suite `fleet`',
    'fleet plan, fleet switch, fleet undo, nodes add, nodes tag',
  ),
  ...because('it needs other hosts, as in the suite `fleet`', 'nodes tokens, nodes revoke, nodes allow, nodes remove'),
  ...because('it needs other hosts, as in the suite `fleet`', 'nodes prune, nodes raft remove-peer'),
  ...because(
    'it would stop the unrelated job',
    'nodes cordon, nodes uncordon, nodes drain, nodes undrain, nodes leave',
  ),
]);
