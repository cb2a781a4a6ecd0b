/** The status of a job or an event contains Dkron's `success`. The command line always says `succeeded`. */
export const statusWord = (status: string): string => (status === 'success' ? 'succeeded' : status);
