import type { Cluster, NotDone } from '../harness/cluster.ts';
import type { Start } from '../harness/starts.ts';
import type { Phase } from './terms.ts';

export const nodes: readonly string[] = ['a1', 'a2', 'a3'];
export const URL_SECRET = '00000000-0000-4000-8000-000000000001';

/** What the kind of work and the action of a cell share. */
export interface Stage {
  readonly cluster: Cluster;
  readonly kind: Kind;
  readonly phase: Phase;
  readonly hasHours: boolean;
  /** The job as it was applied. */
  readonly definition: object;
  /** When the work is due or is requested, and when the next work is. Both include a move. */
  readonly dueMs: number;
  readonly nextMs: number;
  /** The current name of the job. */
  job: string;
  /** Adds a step to the cell. It is left out if no cluster exists at that time. */
  at(atMs: number, step: () => Promise<unknown>): void;
}

export const isScheduled = ({ hasParent, keys }: Kind): boolean => hasParent === true || !('schedule' in keys);

/** A kind of work. By default, it is one due time of a job on one node. */
export interface Kind {
  /** The keys in which its job differs from the default. */
  readonly keys: Readonly<Record<string, unknown>>;
  /** Further keys in the phase `not done`. */
  readonly keysIfFailing?: object;
  /** Whether each part only gets its run when the previous one has ended. */
  readonly hasSteps?: true;
  readonly isPlanned?: true;
  /** Whether a rerun does the work, which stays listed until it has succeeded. */
  readonly isRepeated?: true;
  /** Whether its node is cordoned until the release. */
  readonly lacksNode?: true;
  /** By default, all phases. */
  readonly phases?: readonly Phase[];
  readonly agents?: number;
  readonly poolSize?: number;
  /** Whether the schedule belongs to the job `parent`. */
  readonly hasParent?: true;
  /** Carillon can neither start nor retry such work. */
  readonly runsElsewhere?: true;
  readonly parts?: {
    readonly names: readonly string[];
    ofStart(start: Start): string;
    ofListed(run: NotDone): readonly string[];
  };
  /** What each attempt of a part must get. */
  readonly inputs?: readonly string[];
  paramsOf?(part: string): Start['params'];
  dateOf?(part: string): number;
  prepare?(stage: Stage): Promise<unknown>;
  /** Only for work that doesn't exist until somebody asks for it. */
  readonly request?: (stage: Stage) => Promise<unknown>;
  /** By default, the next work is requested like the first. */
  readonly requestNext?: (stage: Stage) => Promise<unknown>;
}
