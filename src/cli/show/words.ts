/** The status of a job or an event contains Dkron's `success`. The command line always says `succeeded`. */
export const statusWord = (status: string): string => (status === 'success' ? 'succeeded' : status);

export const quantity = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? '' : 's'}`;
