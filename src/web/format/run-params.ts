import type { Job } from '../../../dist/api-types.d.ts';

export type Param = NonNullable<Job['params']>[number];

/**
 * The sources from which a backfill can take the value of a parameter. All except `fixed` depend on the scheduled time
 * of each run.
 */
export const paramSources = {
  fixed: 'Fixed value',
  dayBefore: 'Day before the scheduled time',
  date: 'Scheduled date',
  time: 'Scheduled time',
} as const;
type ParamSource = keyof typeof paramSources;

export interface ParamRule {
  readonly source: ParamSource;
  /** The value if `source` is `fixed`. */
  readonly fixed: string;
}

export type ParamRules = Readonly<Record<string, ParamRule>>;

/** Returns the initial selection: each parameter has its default value, as in a scheduled run. */
export const defaultRules = (params: readonly Param[]): ParamRules =>
  Object.fromEntries(params.map(({ name = '', default: usual = '' }) => [name, { source: 'fixed', fixed: usual }]));

/** Returns the choices of a parameter with their labels. If it is optional, it can also be empty. */
export const choicesOf = ({ choices = [], required = false }: Param) =>
  (required ? choices : ['', ...choices]).map((choice) => [choice, choice || 'None'] as const);

const dayMs = 86_400_000;

/**
 * Returns the value of a parameter for the run that is scheduled at `time`, which has the UTC offset of the job's time
 * zone.
 */
function valueAt({ source, fixed }: ParamRule, time: string): string {
  const date = time.slice(0, 10);
  if (source === 'fixed') return fixed;
  if (source === 'time') return time;
  return source === 'date' ? date : new Date(Date.parse(`${date}T00:00:00Z`) - dayMs).toISOString().slice(0, 10);
}

type Values = Readonly<Record<string, string>>;

/** Forms begin with the defaults. If these were sent, they would replace the defaults of the later steps of a chain. */
export const withoutDefaults = (params: readonly Param[], values: Values): Values =>
  Object.fromEntries(
    Object.entries(values).filter(
      ([name, value]) => value !== (params.find((one) => one.name === name)?.default ?? ''),
    ),
  );

/** Returns the parameters that are the same for all runs. */
export const commonParams = (rules: ParamRules): Values =>
  Object.fromEntries(
    Object.entries(rules).flatMap(([name, { source, fixed }]) => (source === 'fixed' ? [[name, fixed]] : [])),
  );

/** Returns the parameters that depend on the scheduled time. */
export const paramsAt = (rules: ParamRules, time: string): Values =>
  Object.fromEntries(
    Object.entries(rules).flatMap(([name, rule]) => (rule.source === 'fixed' ? [] : [[name, valueAt(rule, time)]])),
  );
