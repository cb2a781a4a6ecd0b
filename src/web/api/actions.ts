import { request } from './client.ts';

/** Actions on a single job. */
export const jobActions = {
  /** Runs the job again on the nodes where its latest run has not succeeded. */
  runFailed: async (job: string): Promise<void> => {
    await request('POST /v1/jobs/{job}/run-failed', { path: { job } });
  },
  /** Enables or disables the job. The API can only toggle this setting, so its current value is read first. */
  setDisabled: async (job: string, disabled: boolean): Promise<void> => {
    const { body } = await request('GET /v1/jobs/{job}', { path: { job }, query: { consistent: true } });
    if (body.disabled !== disabled) await request('POST /v1/jobs/{job}/toggle', { path: { job } });
  },
} as const;
