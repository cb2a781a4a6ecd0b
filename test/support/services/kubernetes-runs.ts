import {
  createKubernetesExecutor,
  type KubernetesExecutorOptions,
} from '../../../src/executors/kubernetes/executor.ts';
import { kubernetesJobName } from '../../../src/executors/kubernetes/job-manifest.ts';
import type { AttemptRequest, Executor, ExecutorResult, OutsideTraces } from '../../../src/state/jobs/executors.ts';
import { noProgress, type OutsideProgress } from '../../../src/state/runs/attempts/outside-progress.ts';
import type { KubernetesCluster } from './kubernetes.ts';

export interface KubernetesRun {
  readonly request: AttemptRequest;
  /** The name of the Kubernetes Job. */
  readonly name: string;
  /** Everything that was printed so far. */
  output: string;
  progress: OutsideProgress;
  readonly ended: Promise<ExecutorResult>;
  stop(graceMs: number): void;
}

/** Runs attempts in a test cluster, with executors but without nodes. */
export class KubernetesRuns {
  readonly #cluster: KubernetesCluster;
  readonly #opened: Executor[] = [];
  readonly #ended: { readonly executor: Executor; readonly traces: OutsideTraces }[] = [];
  #lastStamp = 1_795_264_569_354_236_800n;

  constructor(cluster: KubernetesCluster) {
    this.#cluster = cluster;
  }

  open(options: Partial<KubernetesExecutorOptions> = {}): Executor {
    const { kubeconfig } = this.#cluster;
    const executor = createKubernetesExecutor({
      kubeconfig,
      namespace: '',
      stopGraceMs: 2_000,
      faultMs: 300,
      ...options,
    });
    this.#opened.push(executor);
    return executor;
  }

  start(executor: Executor, config: AttemptRequest['config'], more: Partial<AttemptRequest> = {}): KubernetesRun {
    this.#lastStamp += 1n;
    const request: AttemptRequest = {
      executionId: `${this.#lastStamp}-node1`,
      jobName: 'backup',
      scheduledAtMs: 0,
      attempt: 1,
      config,
      outputLimitBytes: 1_000,
      ...more,
    };
    let end: (result: ExecutorResult) => void = () => undefined;
    const run: KubernetesRun = {
      request,
      name: kubernetesJobName(request),
      output: '',
      progress: noProgress,
      ended: new Promise((resolve) => {
        end = resolve;
      }),
      stop: (graceMs) => handle.stop(graceMs),
    };
    const handle = executor.start(request, {
      output: (chunk) => {
        run.output += Buffer.from(chunk);
      },
      progress: (progress) => {
        run.progress = progress;
      },
      ended: (result) => {
        const { executionId, jobName } = request;
        const place = result.pod && { cluster: result.cluster ?? '', namespace: result.pod.namespace };
        if (place !== undefined) this.#ended.push({ executor, traces: { executionId, jobName, ...place } });
        end(result);
      },
    });
    return run;
  }

  /** The name of the pod of a run. Empty if it has none. */
  async podOf({ name }: KubernetesRun): Promise<string> {
    const pods = await this.#cluster.list(`/api/v1/pods?labelSelector=job-name%3D${name}`);
    return pods[0]?.metadata.name ?? '';
  }

  /** Deletes the Jobs of the runs that have ended. */
  settle(): void {
    for (const { executor, traces } of this.#ended.splice(0)) executor.removeTraces?.(traces, () => undefined);
  }

  close(): void {
    for (const executor of this.#opened) executor.close(() => undefined);
  }
}

export async function resultOf({ ended }: KubernetesRun): Promise<{ readonly error: string; readonly output: string }> {
  const { error, output } = await ended;
  return { error, output: Buffer.from(output).toString() };
}
