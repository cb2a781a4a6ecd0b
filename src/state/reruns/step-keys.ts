import type { Rerun } from './records.ts';

/** Zero-padded, so that keys sort by number. */
export const rerunKey = (id: number): string => String(id).padStart(10, '0');
export const stepsPrefix = ({ id }: Pick<Rerun, 'id'>): string => `${rerunKey(id)}\0`;
export const stepKey = (rerun: Pick<Rerun, 'id'>, step: number): string =>
  stepsPrefix(rerun) + String(step).padStart(6, '0');
