import { crc32c } from '../../encoding/crc32c.ts';

/** Stands for a job in the gauge `scheduler_busy_job`, which others can read while the scheduler is blocked. It fits a small integer. */
export const checksumOfJob = (name: string): number => crc32c(Buffer.from(name)) >>> 2;
