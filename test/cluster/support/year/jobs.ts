export const MINUTE_MS = 60_000;
export const HOUR_MS = 60 * MINUTE_MS;
export const DAY_MS = 24 * HOUR_MS;
/** All due times are multiples of this. */
export const STEP_MS = 5 * MINUTE_MS;

/** Returns a time such as `01-12 22:00` of the year that is played. It begins on a Monday. */
export const timeOf = (text: string): number => Date.parse(`2029-${text.replace(' ', 'T')}Z`);
export const formatTime = (atMs: number): string => new Date(atMs).toISOString().slice(5, 16).replace('T', ' ');
export const dateOf = (atMs: number): string => new Date(atMs).toISOString().slice(0, 10);

export const SERVER = 'office';
export const webHosts = ['web1', 'web2'];

export interface CompanyJob {
  readonly name: string;
  /** Keys of the job, as in the API. */
  readonly keys: object;
  /** When the company needs the work. The judge must not rely on Carillon's reading of the schedule. */
  readonly isDue: (time: Date) => boolean;
  readonly nodes: readonly string[];
  readonly parents: readonly string[];
  readonly isLatestOnly: boolean;
}

const isWeekday = (time: Date): boolean => time.getUTCDay() % 6 !== 0;
const isHour = (time: Date, hour: number): boolean => time.getUTCHours() === hour && time.getUTCMinutes() === 0;
const isMonthly = (time: Date, day: number, hour: number): boolean => time.getUTCDate() === day && isHour(time, hour);
const isIn = (time: Date, ...months: number[]): boolean => months.includes(time.getUTCMonth() + 1);
const isMonthEnd = (time: Date): boolean => new Date(time.getTime() + DAY_MS).getUTCDate() === 1;
const isSale = (time: Date): boolean => isIn(time, 1, 10) && time.getUTCDate() >= 12 && time.getUTCDate() <= 15;

export const isOfficeHour = (time: Date): boolean =>
  isWeekday(time) && time.getUTCMinutes() === 0 && time.getUTCHours() >= 9 && time.getUTCHours() <= 17;

/** The days of the calendar `month-ends` for this number of months. */
export const monthEnds = (months: number): Record<string, string> =>
  Object.fromEntries(Array.from({ length: months }, (_, month) => [dateOf(Date.UTC(2029, month + 1, 0)), 'Payday']));

function job(
  name: string,
  keys: object | string,
  isDue: CompanyJob['isDue'],
  more: Partial<CompanyJob> = {},
): CompanyJob {
  const usual = { nodes: [SERVER], parents: [], isLatestOnly: false };
  return { name, keys: typeof keys === 'string' ? { schedule: keys } : keys, isDue, ...usual, ...more };
}

export const companyJobs: readonly CompanyJob[] = [
  // Each due time costs real time, so the most frequent job only runs during two sales, from Friday to Monday.
  job('sale-prices', '0 */5 * 12-15 1,10 *', isSale, { isLatestOnly: true }),
  job('stock-sync', '0 0 9-17 * * MON-FRI', isOfficeHour, { isLatestOnly: true }),
  job('backup', '0 0 2 * * *', (time) => isHour(time, 2)),
  job('rotate-logs', { schedule: '0 0 2 * * *', tags: { kind: 'web' } }, (time) => isHour(time, 2), {
    nodes: webHosts,
    isLatestOnly: true,
  }),
  job('orders-export', '0 0 2 * * MON-FRI', (time) => isWeekday(time) && isHour(time, 2)),
  job('sales-report', { parent_job: 'orders-export' }, (time) => isWeekday(time) && isHour(time, 2), {
    parents: ['orders-export'],
  }),
  job(
    'newsletter',
    { schedule: '0 0 10 * * THU', latest_only: false },
    (time) => time.getUTCDay() === 4 && isHour(time, 10),
    { nodes: ['web1'] },
  ),
  job('ledger', '0 0 2 13 * *', (time) => isMonthly(time, 13, 2)),
  // Nobody has thought of the months in which the 13th is on a weekend.
  job('month-close', { after: { jobs: ['orders-export', 'ledger'], within: '6h' } }, (time) => isMonthly(time, 13, 2), {
    parents: ['orders-export', 'ledger'],
  }),
  job('invoices', '0 0 10 2 * *', (time) => isMonthly(time, 2, 10)),
  job('pay-rent', '0 0 6 3 * *', (time) => isMonthly(time, 3, 6)),
  job(
    'payroll',
    { schedule: '0 0 18 * * *', calendars: { only: ['month-ends'] } },
    (time) => isMonthEnd(time) && isHour(time, 18),
  ),
  job(
    'tax-return',
    { schedule: '0 0 10 9 1,4,7,10 *', latest_only: false },
    (time) => isIn(time, 1, 4, 7, 10) && isMonthly(time, 9, 10),
  ),
  job('year-archive', '0 0 18 7 12 *', (time) => isIn(time, 12) && isMonthly(time, 7, 18)),
];

/** Records in the file `work` what it has done. It fails or hangs while there is a file with the name of its job. */
export const jobScript = `cd "\${0%/*}"
record() { echo "$CARILLON_JOB_NAME \${CARILLON_EXECUTION_ID#*-} \${PARAM_DAY:-$CARILLON_SCHEDULED_AT} $1" >> work; }
if [ -e "$CARILLON_JOB_NAME.hangs" ]; then record hangs; exec sleep 3600; fi
if [ -e "$CARILLON_JOB_NAME.fails" ]; then record failed; cat "$CARILLON_JOB_NAME.fails"; exit 1; fi
record done
`;

export function definitionOf({ name, keys, nodes, parents, isLatestOnly }: CompanyJob, scriptFile: string): object {
  // A child is due when its parents have ended, so only its day, or the month of the join, says which work it does.
  const params =
    parents.length === 0
      ? {}
      : { params: [{ name: 'day', default: parents.length === 1 ? `\${run.date}` : `\${run.month}` }] };
  const command = `sh ${scriptFile}`;
  const latestOnly = isLatestOnly ? { latest_only: true } : {};
  return {
    name,
    executor: 'shell',
    executor_config: { command },
    tags: { node: nodes[0] },
    ...params,
    ...latestOnly,
    ...keys,
  };
}

/** Identifies the work of one due time on one node, as the script records it. */
export function workOf({ name, parents }: CompanyJob, node: string, dueMs: number): string {
  if (parents.length === 0) return `${name} ${node} ${new Date(dueMs).toISOString()}`;
  return `${name} ${node} ${parents.length === 1 ? dateOf(dueMs) : `${dateOf(dueMs).slice(0, 8)}01`}`;
}
