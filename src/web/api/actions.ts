import { request } from './client.ts';

/** Actions on a single job. */
export const jobActions = {
  /** Enables or disables the job. The API can only toggle this setting, so its current value is read first. */
  setDisabled: async (job: string, disabled: boolean): Promise<void> => {
    const { body } = await request('GET /v1/jobs/{job}', { path: { job }, query: { consistent: true } });
    if (body.disabled !== disabled) await request('POST /v1/jobs/{job}/toggle', { path: { job } });
  },
} as const;
