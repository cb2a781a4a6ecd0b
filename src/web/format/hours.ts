import { hoursSeparator } from '../../state/jobs/job-fields.ts';

/** Writes the `hours` of a job on one line. */
export const hoursWords = (hours: string): string => hours.trim().replace(/\s*[;\n]\s*/g, hoursSeparator);
