import type { JobName } from '../../../common/units.ts';
import type { CauseCode, CauseValues } from '../../problems/cause-rows.ts';
import type {} from '../../problems/records.ts';
import { deadKeeperKey, type Ending, type WayOfEnding } from './endings.ts';

type EndingClass =
  /** The work has ended by itself, and its output may say why. */
  | 'failure'
  /** Carillon has ended the work, or has given up on its node. The line of its output is Carillon's own. */
  | 'intervention'
  /** The work runs elsewhere, and has not reported its result in time. It may still do so. */
  | 'silence';

/** An attempt that has not succeeded. */
interface Ended extends Ending {
  readonly job: JobName;
  readonly node: string;
}

/** Jobs share a problem if its code and its key are the same. By default, the key is the first value. */
type Cause = readonly [code: CauseCode, values: CauseValues, key?: string];

/** The value of an ending, in each of the forms that a text may need. */
export interface EndingWords {
  readonly value: string;
  /** Null if the value is no duration. */
  readonly limit: string | null;
  readonly statusName: string;
  readonly offset: string;
}

interface EndingRow {
  readonly class: EndingClass;
  readonly problem: (ended: Ended) => Cause;
  /** Empty if the message of the executor says more. */
  readonly text: (words: EndingWords) => string;
}

const ofExecutor = (): string => '';

/** Jobs whose outputs reveal no cause don't share a problem. */
const ofOutputOr =
  (otherwise: (ended: Ended) => Cause) =>
  (ended: Ended): Cause =>
    ended.cause === '' ? otherwise(ended) : ['error', { line: ended.cause }, ended.key];

const ofOutput = ofOutputOr(() => ['unknown_error', {}]);

const ofTimeLimit = ({ cause, value, code, key }: Ended): Cause => [
  'time_limit',
  { error: cause, limitMs: value, ending: code },
  key,
];

/** The output of a restored attempt. It counts as lost, although its node may be fine. */
export const lostInBackup = 'carillon: this attempt was running when the backup was made, so its result is unknown';

/** Recipients hear of each of these endings as the event `failure`. */
export const endingRows: Readonly<Record<WayOfEnding['code'], EndingRow>> = {
  exit: {
    class: 'failure',
    problem: ofOutputOr(({ error, value, job }) => ['exit', { error, exitCode: value }, job]),
    text: ofExecutor,
  },
  signal: {
    class: 'failure',
    problem: ofOutputOr(({ value, job }) => ['signal', { signal: value }, job]),
    text: ofExecutor,
  },
  time_limit: {
    class: 'intervention',
    problem: ofTimeLimit,
    text: ({ limit }) => (limit === null ? 'timed out' : `timed out after ${limit}`),
  },
  no_response: { class: 'failure', problem: ofTimeLimit, text: ({ limit }) => `no response within ${limit}` },
  memory_limit: {
    class: 'intervention',
    problem: ({ cause, key }) => ['memory_limit', { error: cause }, key],
    text: () => 'memory limit exceeded',
  },
  http_status: {
    class: 'failure',
    problem: ({ value }) => ['http_status', { status: value }, `HTTP ${value}`],
    text: ({ value, statusName }) => `HTTP ${value} ${statusName}`.trim(),
  },
  connection: { class: 'failure', problem: ofOutput, text: ofExecutor },
  no_contact: { class: 'failure', problem: ({ node }) => ['no_contact', { node }], text: ofExecutor },
  lost: {
    class: 'intervention',
    problem: ({ node, value, cause, key }) => {
      if (value === lostInBackup) return ['incomplete', { reason: 'open_in_backup' }, 'open_in_backup'];
      return key === deadKeeperKey(node) ? ['error', { line: cause }, key] : ['node_down', { node }];
    },
    text: ({ value }) => value,
  },
  error: { class: 'failure', problem: ofOutput, text: ofExecutor },
  no_ping: {
    class: 'failure',
    problem: ({ code, value, job }) => ['silence', { ending: code, value }, value === '' ? code : `${code} ${job}`],
    text: ({ value, offset }) => (value === '' ? 'no ping arrived' : `no ping arrived in time; ${offset}`),
  },
  no_result: {
    class: 'silence',
    problem: ({ code, job }) => ['silence', { ending: code, value: '' }, `${code} ${job}`],
    text: ({ limit }) => `no result within ${limit}`,
  },
  unheard: {
    class: 'silence',
    // An outage of the servers is a common cause.
    problem: ({ code }) => ['silence', { ending: code, value: '' }, code],
    text: ({ limit }) => `no result within ${limit}, but no server could receive one for a part of this time`,
  },
};

/** Whether an attempt that runs elsewhere was lost at its deadline. */
export const hadNoResult = ({ ending }: { readonly ending?: Ending | undefined }): boolean =>
  ending !== undefined && endingRows[ending.code].class === 'silence';
