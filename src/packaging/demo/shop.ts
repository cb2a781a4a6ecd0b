/** The jobs of an online shop. Their scripts only print some lines and sleep. */
export interface ShopJob {
  readonly name: string;
  readonly owner: string;
  /** Further keys of the job, as in the API. */
  readonly settings: Readonly<Record<string, unknown>>;
  /** The usual duration. */
  readonly seconds: number;
  readonly lines: readonly string[];
  /** Set if the job fails now, so that its script fails too. */
  readonly error?: readonly string[];
  /** Set if it only fails on this node. */
  readonly failingNode?: string;
}

const job = (
  name: string,
  owner: string,
  settings: ShopJob['settings'] | string,
  seconds: number,
  ...lines: readonly string[]
): ShopJob => ({
  name,
  owner,
  settings: typeof settings === 'string' ? { schedule: settings } : settings,
  seconds,
  lines,
});

const after = (...jobs: readonly string[]) => (jobs.length === 1 ? { parent_job: jobs[0] } : { after: { jobs } });
/** With the default window, a daily job would catch up after the outage of the last night. */
const onTime = (schedule: string) => ({ schedule, catchup: { policy: 'all', window: '1m' } });
const coloured = (code: number, text: string): string => `\u001b[${code}m${text}\u001b[0m`;

export const shopJobs: readonly ShopJob[] = [
  job('access-log-rotate', 'Platform', '0 0 * * * *', 1, 'compressed 4 logs, 212 MB'),
  job(
    'accounts-sync',
    'Finance',
    { schedule: '0 */10 * * * *', retries: 2, concurrency: 'forbid' },
    8,
    '41 accounts changed',
    'all accounts are in sync',
  ),
  {
    ...job('ad-spend-import', 'Marketing', '0 15 * * * *', 2, 'fetching 12 campaigns', 'imported 288 rows'),
    error: ['fetching 12 campaigns', 'error: the API token has expired', 'create a new token in the ads console'],
  },
  job('analytics-rollup', 'Data', '0 */15 * * * *', 25, 'reading 1,204,311 events', 'updated 14 tables'),
  job('api-token-sweep', 'Security', onTime('0 0 4 * * *'), 1, 'revoked 3 unused tokens'),
  job('audit-export', 'Security', onTime('0 30 3 * * *'), 12, 'exporting 48,102 records', 'uploaded the archive'),
  job('backup-billing-db', 'Platform', '0 40 */6 * * *', 31, 'dumping 62 tables', 'saved 2.1 GB'),
  job('backup-users-db', 'Platform', '0 0 3 * * *', 45, 'dumping 18 tables', 'saved 3.4 GB'),
  job('cache-warm', 'Search', after('catalogue-search-index'), 48, 'requested the 5,000 most popular pages'),
  job(
    'catalogue-embeddings',
    'Search',
    '0 30 2,14 * * *',
    660,
    `loading model ${coloured(1, 'item-encoder')}`,
    `${coloured(32, 'ready')} in 8.9 s`,
    '212,480 items changed since the last run',
    `batch  64/415 ${coloured(34, '###')}-----------------`,
    `${coloured(33, 'warning')} item 88213 has no description, title used`,
    `batch 192/415 ${coloured(34, '#########')}-----------`,
    `${coloured(31, 'error')} item 90177: image is not readable, left out`,
    `batch 240/415 ${coloured(34, '###########')}---------`,
    'stored 212,479 vectors',
  ),
  job('catalogue-export', 'Search', '0 10 0 * * *', 170, 'writing 1,880,412 items', 'published the feed'),
  job(
    'catalogue-search-index',
    'Search',
    after('catalogue-embeddings'),
    240,
    'building 8 shards',
    'switched to the new index',
  ),
  job('certificate-check', 'Security', '0 20 6 * * *', 2, '14 certificates are valid for more than 30 days'),
  job('currency-rates', 'Finance', '0 5 * * * *', 1, 'updated 31 rates'),
  job('invoice-mail', 'Finance', '0 0 9 1 * *', 180, 'sent 9,412 invoices'),
  job('legacy-report', 'Data', '0 30 7 * * *', 300, 'wrote report.xls'),
  job(
    'office-nas-backup',
    'Platform',
    { schedule: '0 0 1 * * *', heartbeat: { grace: '10m', timeout: '2h' } },
    1_380,
    'copied 1,204 files, 18.2 GB',
  ),
  job(
    'orders-export',
    'Data',
    { schedule: '0 0 2 * * *', retries: 1 },
    8,
    'connecting to orders-db',
    'exported 18,240 orders',
  ),
  job('prices-export', 'Data', '0 0 2 * * *', 5, 'exported 96,118 prices'),
  job('sales-mail', 'Finance', after('sales-report'), 1, 'sent the report to 6 people'),
  job(
    'sales-report',
    'Finance',
    after('orders-export', 'prices-export'),
    6,
    'joining orders and prices',
    'wrote the report',
  ),
  job('similar-items', 'Search', after('catalogue-embeddings'), 120, 'updated the neighbours of 212,479 items'),
  {
    ...job('tmp-cleanup', 'Platform', { schedule: '0 45 5 * * *', per_node: true }, 3, 'removed 1,318 files, 640 MB'),
    error: ['rm: cannot remove /var/tmp/dumps: Read-only file system'],
    failingNode: 'db1',
  },
  job('trial-reminder', 'Marketing', { schedule: '@manually', params: [{ name: 'customer' }] }, 1, 'sent the reminder'),
  job('stock-levels', 'Platform', '0 */20 * * * *', 2, 'read the stock of 3 warehouses'),
];

const warehouses = ['berlin', 'hamburg', 'munich', 'vienna', 'zurich', 'milan'];

/** The output of last night's export, which is the main failure of the demonstration. */
export const failedExportLines: readonly string[] = [
  `${coloured(1, 'orders-export')} 4.2.0`,
  'reading the configuration from /etc/shop/export.toml',
  'connecting to orders-db',
  `${coloured(32, 'connected')} as export, server version 16.4`,
  `18,240 orders in ${warehouses.length} warehouses`,
  ...warehouses
    .slice(0, 4)
    .flatMap((warehouse, at) => [
      `${warehouse}: opening connection ${at + 2}`,
      `${warehouse}: reading ${coloured(36, `${3_410 - at * 287} orders`)}`,
    ]),
  `${coloured(33, 'warning')} the database responds slowly: 2.8 s for one batch`,
  'zurich: opening connection 6',
  'FATAL: too many connections for role "export"',
  'the role may have 5 connections, and all of them are in use',
  'closing 5 connections',
  'removing /srv/exports/orders.csv.partial',
  'no orders were exported',
];

export const descriptions: Readonly<Record<string, string>> = {
  'backup-billing-db': 'Dumps the billing database, and copies it off site',
  'backup-users-db': 'Dumps the users database, and copies it off site',
  'orders-export': 'Exports the orders of the day for the sales report',
  'trial-reminder': 'Reminds each customer before the trial ends',
};

/** A heartbeat runs elsewhere, so it has no script. */
export const isHeartbeat = ({ settings }: ShopJob): boolean => 'heartbeat' in settings;

export const scriptPath = ({ name }: ShopJob): string => `jobs/${name}.sh`;

export function scriptOf({ seconds, lines, error, failingNode }: ShopJob): string {
  const print = (line: string): string => `echo '${line}'`;
  const script = (body: readonly string[]): string => ['# A made-up job of the demonstration.', ...body, ''].join('\n');
  const success = [...lines.slice(0, -1).map(print), `sleep ${seconds}`, ...lines.slice(-1).map(print)];
  if (error === undefined) return script(success);
  const failure = [...error.map(print), 'exit 1'];
  if (failingNode === undefined) return script(failure);
  return script([`if [ "$CARILLON_NODE" = ${failingNode} ]; then`, ...failure, 'fi', ...success]);
}
